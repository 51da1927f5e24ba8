using System.Globalization;

namespace Loom.EntityFrameworkCore;

/// <summary>How far <c>CopyToAsync</c> has come.</summary>
public sealed class LoomCopyProgress
{
    internal LoomCopyProgress(LoomCopyStage stage, string table, long rows, long totalRows)
    {
        Stage = stage;
        Table = table;
        Rows = rows;
        TotalRows = totalRows;
    }

    /// <summary>What the copy is doing.</summary>
    public LoomCopyStage Stage { get; }

    /// <summary>The name of the table in the source.</summary>
    public string Table { get; }

    /// <summary>The number of rows of that table that this stage has finished.</summary>
    public long Rows { get; }

    /// <summary>The number of rows that the table had when the call began.</summary>
    public long TotalRows { get; }

    /// <summary>Returns a line such as <c>Copying Orders: 3,000 of 12,500 rows</c>.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Stage} {Table}: {Rows:N0} of {TotalRows:N0} rows");
}

/// <summary>The stages of <c>CopyToAsync</c>, in their order.</summary>
public enum LoomCopyStage
{
    /// <summary>The target already has rows, and the copy checks that they come from the source.</summary>
    Checking,

    /// <summary>The copy inserts the rows that the target lacks.</summary>
    Copying,

    /// <summary>The copy sets the foreign keys that refer to their own table, or close a cycle of tables.</summary>
    Linking,

    /// <summary>The copy reads both databases again, and compares their counts and checksums.</summary>
    Comparing,
}
