using System.Globalization;

namespace Loom.Server.Cli.Data;

/// <summary>Writes a change of a key, for <c>loom watch</c> and <c>loom history</c>.</summary>
internal static class EventText
{
    public static bool IsPut(WatchEvent change) => change.Kind == WatchEventKind.Put;

    public static string Kind(WatchEvent change) => IsPut(change) ? "PUT" : "DELETE";

    public static string Revision(WatchEvent change) =>
        change.KeyValue.ModRevision.Number.ToString(CultureInfo.InvariantCulture);
}
