using System.Globalization;
using Loom.AspNetCore.Etcd.Protos;

namespace Loom.Server.Cli.Data;

/// <summary>Writes a change of a key, for <c>loom watch</c> and <c>loom history</c>.</summary>
internal static class EventText
{
    public static bool IsPut(Event change) => change.Type == Event.Types.EventType.Put;

    public static string Kind(Event change) => IsPut(change) ? "PUT" : "DELETE";

    public static string Revision(Event change) => change.Kv.ModRevision.ToString(CultureInfo.InvariantCulture);
}
