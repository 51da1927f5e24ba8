using System.Globalization;
using Loom.Core.Model;

namespace Loom;

/// <summary>How a query has found its results, and what would make it faster. <c>ExplainAsync</c> returns it.</summary>
public sealed record QueryExplanation : ILoomResult
{
    /// <summary>The name of the map.</summary>
    public required string MapName { get; init; }

    /// <summary>The index that Loom has chosen, or null if it has read the records in the order of their keys.</summary>
    public string? IndexName { get; init; }

    /// <summary>How many records were read. Each costs about a microsecond while it is in memory.</summary>
    public required long RecordsRead { get; init; }

    /// <summary>How many records were returned or skipped, or went into the groups.</summary>
    public required long RecordsUsed { get; init; }

    /// <summary>Whether all matching records had to be read to find the first ones, because no index has their order.</summary>
    public bool SortsInMemory { get; init; }

    /// <summary>
    /// Whether the store has evaluated the records. If not, each record that was read has come to this process. That is so
    /// in a transaction, and for a property with a converter or a hand-written getter.
    /// </summary>
    public bool RunsInStore { get; init; }

    /// <summary>
    /// The <c>AddIndex</c> line that would let the query read fewer records, or why an index that would was passed over. It is
    /// null if Loom knows of no index that helps, as for a search for a word inside a text.
    /// </summary>
    public string? Advice { get; init; }

    /// <summary>Describes the run in one line, for a log or a console.</summary>
    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{MapName}: read {RecordsRead:N0} by {(IndexName is null ? "key" : $"the index '{IndexName}'")}, used {RecordsUsed:N0}{(SortsInMemory ? ", sorted in memory" : "")}{(RunsInStore ? "" : ", evaluated in the caller")}.{(Advice is null ? "" : $" Advice: {Advice}")}"
        );
}
