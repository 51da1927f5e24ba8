using System.Globalization;
using System.Text.Json;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Cli.Output;

namespace Loom.Server.Cli.Following;

/// <summary>Writes a change of a key, for <c>loom watch</c> and <c>loom history</c>.</summary>
internal static class EventText
{
    public static bool IsPut(Event change) => change.Type == Event.Types.EventType.Put;

    public static string Kind(Event change) => IsPut(change) ? "PUT" : "DELETE";

    public static string Revision(Event change) => change.Kv.ModRevision.ToString(CultureInfo.InvariantCulture);

    public static void Fill(Utf8JsonWriter json, Event change)
    {
        json.WriteString("type", IsPut(change) ? "put" : "delete");
        json.WriteNumber("revision", change.Kv.ModRevision);
        if (IsPut(change))
        {
            DataWriter.Pair(json, change.Kv);
        }
        else
        {
            DataWriter.Bytes(json, "key", change.Kv.Key);
        }

        Pair(json, "previous", change.PrevKv);
    }

    /// <summary>A property that is a pair; none for null.</summary>
    public static void Pair(Utf8JsonWriter json, string name, KeyValue? pair, bool keysOnly = false)
    {
        if (pair is not null)
        {
            json.WriteStartObject(name);
            DataWriter.Pair(json, pair, keysOnly);
            json.WriteEndObject();
        }
    }
}
