using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

internal sealed record HistoryOutput(long CompactRevision, bool More) : IJsonOutput;

internal sealed record DiffOutput(long From, long To, IEnumerable<DifferenceOutput> Changes) : IJsonOutput;

internal readonly struct DifferenceOutput(KeyChange change, bool brief) : IJsonOutput
{
    public string Change => change.Kind;
    public string? Key => DataWriter.TryText(change.Key);
    public byte[]? KeyBase64 => DataWriter.TryBinary(change.Key);
    public PairOutput? Before => PairOutput.OrNull(change.Before, brief);
    public PairOutput? After => PairOutput.OrNull(change.After, brief);
}
