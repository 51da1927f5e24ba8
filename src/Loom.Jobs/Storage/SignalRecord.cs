namespace Loom.Jobs;

/// <summary>A signal that no wait has taken yet, under <c>signals/NUMBER</c> in its job's data. Only its reader sets a property in place.</summary>
internal sealed record SignalRecord
{
    /// <summary>A job with so many unread signals takes no more.</summary>
    public const int MaxUnread = 1000;

    public ReadOnlyMemory<byte> Key { get; set; }

    /// <summary>The name of its type, as for a payload.</summary>
    public string Kind { get; set; } = "";

    public ReadOnlyMemory<byte> Value { get; set; }

    public DateTimeOffset SentAt { get; set; }

    /// <summary>Whether its sender would have started the job, had it ended already.</summary>
    public bool Starts { get; set; }

    /// <summary>The payload with which it would have.</summary>
    public ReadOnlyMemory<byte> Payload { get; set; }

    /// <exception cref="LoomException">Corruption, if it cannot be read.</exception>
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
