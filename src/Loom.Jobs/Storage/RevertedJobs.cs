using System.Text;
using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>What <c>loom revert</c> must know to write the keys of jobs again, at a later revision.</summary>
internal static class RevertedJobs
{
    /// <summary>Returns the queue that a key belongs to, or null if it is no key of a queue.</summary>
    public static JobKeys? QueueOf(ReadOnlyMemory<byte> key) =>
        Backlog.HasKey(key.Span)
        && Encoding.UTF8.GetString(key.Span) is var text
        && text.StartsWith(JobKeys.Root, StringComparison.Ordinal)
        && text[JobKeys.Root.Length..].Split('/', 2) is [var name, _]
        && JobKeys.IsName(name)
            ? new JobKeys(name)
            : null;

    /// <summary>
    /// Returns a number by which keys are sorted if they come back in steps. Even in a paused queue, a worker drops a
    /// timer whose job it does not find. So a job comes after its data, and before its timers.
    /// </summary>
    public static int OrderOf(ReadOnlyMemory<byte> key) =>
        QueueOf(key) switch
        {
            { } queue when queue.Timer.Has(key) || queue.Wake.Has(key) || queue.Order.Has(key) => 2,
            { } queue when queue.Live.Has(key) => 1,
            _ => 0,
        };

    /// <summary>Returns the value with which a key means the same at any later revision.</summary>
    /// <remarks>
    /// Ready jobs, signals and the results in a journal are ordered by the revision of their key. That revision is put
    /// into their value here, or a workflow would replay in another order. Other values are returned unchanged.
    /// </remarks>
    public static ReadOnlyMemory<byte> ValueOf(KeyValue pair)
    {
        if (QueueOf(pair.Key) is not { } queue)
        {
            return pair.Value;
        }

        if (queue.Ready.Has(pair.Key) && JobRecord.Read(pair.Value) is { Kind: not null, Turn: 0 } job)
        {
            return (job with { Turn = pair.ModRevision.Number }).ToBytes();
        }

        try
        {
            string[] path = Encoding.UTF8.GetString(pair.Key.Span)[JobKeys.Root.Length..].Split('/');
            return path is [_, "data", _, .. var rest] ? ValueOfData(pair, rest) : pair.Value;
        }
        catch (LoomException unreadable) when (unreadable.Code == LoomErrorCode.Corruption)
        {
            // The mistake may have put garbage here.
            return pair.Value;
        }
    }

    /// <summary>Returns the value of a key at <paramref name="path"/> within <see cref="JobKeys.DataOf"/>.</summary>
    private static ReadOnlyMemory<byte> ValueOfData(KeyValue pair, string[] path) =>
        path switch
        {
            ["children", _, .. var rest] => ValueOfData(pair, rest),
            ["signals", ..] => SignalRecord.Read(pair).ToBytes(),
            ["steps", .. var entry] => ValueOfEntry(pair, string.Join('/', entry)),
            _ => pair.Value,
        };

    private static ReadOnlyMemory<byte> ValueOfEntry(KeyValue pair, string entry)
    {
        if (!entry.StartsWith(StepEntries.Outcome, StringComparison.Ordinal))
        {
            return StepRecord.Read(entry, pair.Value, pair.ModRevision.Number).ToBytes();
        }

        return JobRecord.Read(pair.Value) is { Kind: not null, OutcomeRevision: 0 } outcome
            ? (outcome with { OutcomeRevision = pair.ModRevision.Number }).ToBytes()
            : pair.Value;
    }
}
