using System.Diagnostics;
using Loom.Core.Diagnostics;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Records the tracing span <c>loom.commit</c>: how often a transaction's function ran, and which maps it read or
/// wrote.
/// </summary>
internal sealed class CommitTrace : IDisposable
{
    /// <summary>
    /// The maximum number of conflict events in a span. A call may run hundreds of times before it gives up, and the
    /// tag <c>loom.runs</c> has the full number.
    /// </summary>
    private const int MaxEvents = 16;

    private readonly Activity? activity = StoreTelemetry.Activities.StartActivity("loom.commit");
    private int runs;

    public void BeginRun()
    {
        runs++;
        activity?.SetTag("loom.runs", runs);
    }

    public void Built(Commit commit) => activity?.SetTag("loom.map", MapsOf(commit.ToTransaction()));

    /// <summary>
    /// Adds an event to the commit's tracing span, which says that another writer has changed what the transaction had
    /// read.
    /// </summary>
    public void Conflict()
    {
        if (activity is not null && runs <= MaxEvents)
        {
            activity.AddEvent(
                new ActivityEvent("loom.conflict", tags: [new("loom.map", activity.GetTagItem("loom.map"))])
            );
        }
    }

    public void Dispose() => activity?.Dispose();

    private static string? MapsOf(Transaction transaction)
    {
        IEnumerable<KeyRange> touched = transaction.Written().Concat(transaction.Compares.Select(read => read.Range));
        string names = string.Join(
            ',',
            touched.Select(range => MapOf(range.Start)).OfType<string>().Distinct().Order(StringComparer.Ordinal)
        );
        return names == "" ? null : names;
    }

    private static string? MapOf(ReadOnlyMemory<byte> key) =>
        MapKeys.PartOf(key.Span, out int length) == MapPart.None ? null : KeyText.Of(key[..length]);
}
