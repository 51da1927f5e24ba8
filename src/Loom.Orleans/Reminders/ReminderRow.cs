using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Orleans.Reminders;

/// <summary>
/// The value of a reminder's key, in JSON. Only add properties to it, because silos of different versions read it.
/// </summary>
internal sealed record ReminderRow(DateTime StartAt, TimeSpan Period)
{
    // Orleans takes every time as UTC, whatever its kind says.
    public static byte[] Encode(ReminderEntry entry) =>
        JsonSerializer.SerializeToUtf8Bytes(
            new ReminderRow(DateTime.SpecifyKind(entry.StartAt, DateTimeKind.Utc), entry.Period),
            ReminderJson.Default.ReminderRow
        );

    public static ReminderEntry Decode(KeyValue pair)
    {
        (GrainId grain, string name) = ReminderKeys.Parse(pair.Key.Span);
        ReminderRow row = JsonSerializer.Deserialize(pair.Value.Span, ReminderJson.Default.ReminderRow)!;
        return new ReminderEntry
        {
            GrainId = grain,
            ReminderName = name,
            StartAt = row.StartAt,
            Period = row.Period,
            ETag = OrleansKeys.TagOf(pair.ModRevision.Number),
        };
    }
}

[JsonSerializable(typeof(ReminderRow))]
internal sealed partial class ReminderJson : JsonSerializerContext;
