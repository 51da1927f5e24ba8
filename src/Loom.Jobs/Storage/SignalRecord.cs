using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>
/// A signal, as it is stored in its job's data: a <see cref="DateStamp"/>, and then its <see cref="Fields"/>. Treat it as
/// immutable: only deserializing sets a property in place.
/// </summary>
internal sealed record SignalRecord
{
    /// <summary>The start of the <see cref="Name"/> of each signal that <see cref="Starts"/> its job.</summary>
    public const string StartingPrefix = "start-";

    /// <summary>The last part of the signal's key. It is unique, and orders the signals of one transaction.</summary>
    public string Name { get; set; } = "";

    /// <summary>How the error of a parked job names this signal.</summary>
    public string Label => LabelOf(Name);

    /// <summary>The revision at which the signal was stored. A job gets its signals in this order.</summary>
    public long Revision { get; set; }

    /// <summary>The kind and the key of the signal, which decide which wait receives it.</summary>
    public SignalAddress Address { get; set; }

    public ReadOnlyMemory<byte> Value { get; set; }

    /// <summary>The date of the write that has stored the signal, which decides whether it came in time.</summary>
    public DateTimeOffset SentAt { get; set; }

    /// <summary>
    /// Whether the signal was sent with <c>SignalOrEnqueueAsync</c>, and so would have started the job if that had
    /// already ended.
    /// </summary>
    public bool Starts => Name.StartsWith(StartingPrefix, StringComparison.Ordinal);

    /// <summary>
    /// The payload with which the signal would have started the job. It is empty unless <see cref="Starts"/> is true.
    /// </summary>
    public ReadOnlyMemory<byte> Payload { get; set; }

    /// <summary>
    /// Returns at how many unread signals a job refuses one of this size. A worker holds them all in memory, and with
    /// this limit no mix of sizes takes more than about 50 MiB.
    /// </summary>
    public static int MaxUnread(int bytes) => Math.Clamp((8 << 20) / Math.Max(bytes, 1), 1, 1000);

    public static string LabelOf(string name) => $"the signal named '{name}'";

    /// <summary>Deserializes a stored signal.</summary>
    /// <exception cref="LoomException">Corruption: the value cannot be read.</exception>
    public static SignalRecord Read(KeyValue pair)
    {
        if (
            DateStamp.Read(pair.Value.Span) is not { } date
            || Fields.Read<SignalRecord>(pair.Value[DateStamp.Length..], Layout) is not { } signal
        )
        {
            throw StepRecord.Lost("of a signal");
        }

        signal.SentAt = date;

        // Only the copy of a signal that was taken has the revision in its value.
        if (signal.Revision == 0)
        {
            signal.Revision = pair.ModRevision.Number;
        }

        return signal;
    }

    public byte[] ToBytes()
    {
        byte[] bytes = [.. new byte[DateStamp.Length], .. Fields.Write(this, Layout)];
        DateStamp.Write(bytes, SentAt.ToUnixTimeMilliseconds());
        return bytes;
    }

    private static void Layout(ref Fields fields, SignalRecord signal)
    {
        string kind = fields.Of(signal.Address.Kind) ?? "";
        signal.Value = fields.Of(signal.Value);
        signal.Name = fields.Of(signal.Name) ?? "";
        signal.Revision = fields.Of(signal.Revision);
        signal.Payload = fields.Of(signal.Payload);
        signal.Address = new(kind, fields.Of(signal.Address.Key));
    }
}
