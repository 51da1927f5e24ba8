using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>The fields that stand beside the changes in the JSON output of <c>loom history</c>.</summary>
internal sealed record HistoryOutput(long CompactRevision, bool More) : IJsonOutput;

/// <summary>The output of <c>loom diff -o json</c>.</summary>
internal sealed record DiffOutput(long From, long To, IEnumerable<DifferenceOutput> Changes) : IJsonOutput;

/// <summary>One key in the JSON output of <c>loom diff</c>. With <c>brief</c>, the values are left out.</summary>
internal readonly struct DifferenceOutput(KeyChange change, bool brief) : IJsonOutput
{
    public string Change => change.Kind;
    public string? Key => DataWriter.TryText(change.Key);
    public byte[]? KeyBase64 => DataWriter.TryBinary(change.Key);
    public PairOutput? Before => PairOutput.OrNull(change.Before, brief);
    public PairOutput? After => PairOutput.OrNull(change.After, brief);
}
