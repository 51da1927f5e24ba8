namespace Loom.Jobs;

/// <summary>
/// An unread signal, as it is stored under <c>signals/NUMBER</c> in its job's data. Treat it as immutable: only
/// deserializing sets a property in place.
/// </summary>
internal sealed record SignalRecord
{
    /// <summary>The maximum number of unread signals of one job. Further signals are refused.</summary>
    public const int MaxUnread = 1000;

    public ReadOnlyMemory<byte> Key { get; set; }

    /// <summary>
    /// The kind of the signal's type (see <see cref="JobKindAttribute"/>), which decides which wait receives it.
    /// </summary>
    public string Kind { get; set; } = "";

    public ReadOnlyMemory<byte> Value { get; set; }

    public DateTimeOffset SentAt { get; set; }

    /// <summary>
    /// Whether the signal was sent with <c>SignalOrEnqueueAsync</c>, and so would have started the job if that had
    /// already ended.
    /// </summary>
    public bool Starts { get; set; }

    /// <summary>
    /// The payload with which the signal would have started the job. It is empty unless <see cref="Starts"/> is true.
    /// </summary>
    public ReadOnlyMemory<byte> Payload { get; set; }

    /// <summary>Deserializes a stored signal.</summary>
    /// <exception cref="LoomException">Corruption: the value cannot be read.</exception>
    public static SignalRecord Read(KeyValue pair)
    {
        SignalRecord signal = Fields.Read<SignalRecord>(pair.Value, Layout) ?? throw StepRecord.Lost("of a signal");
        signal.Key = pair.Key;
        return signal;
    }

    public byte[] ToBytes() => Fields.Write(this, Layout);

    private static void Layout(ref Fields fields, SignalRecord signal)
    {
        signal.Kind = fields.Of(signal.Kind) ?? "";
        signal.Value = fields.Of(signal.Value);
        signal.SentAt = fields.Of(signal.SentAt) ?? default;
        signal.Starts = fields.Of(signal.Starts);
        signal.Payload = fields.Of(signal.Payload);
    }
}
