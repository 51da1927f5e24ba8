namespace Loom.EntityFrameworkCore;

/// <summary>What <c>CopyToAsync</c> has copied and compared.</summary>
public sealed class LoomCopyResult
{
    internal LoomCopyResult(IReadOnlyDictionary<string, long> rows, IReadOnlyList<string> warnings)
    {
        Rows = rows;
        Warnings = warnings;
    }

    /// <summary>The number of rows in each copied table, by its name in the source. It includes those of earlier calls.</summary>
    public IReadOnlyDictionary<string, long> Rows { get; }

    /// <summary>
    /// A sentence for each table or column that was not copied, and for each column whose values the target stores with
    /// less precision. The target's context also logs them.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; }
}
