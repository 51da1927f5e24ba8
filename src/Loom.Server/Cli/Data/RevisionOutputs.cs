using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

internal sealed record HistoryOutput(long CompactRevision, bool More, IEnumerable<ChangeOutput> Changes) : IJsonOutput;

internal sealed record DiffOutput(long From, long To, IEnumerable<DifferenceOutput> Changes) : IJsonOutput;

internal sealed record DifferenceOutput(
    string Change,
    string? Key,
    byte[]? KeyBase64,
    PairOutput? Before,
    PairOutput? After
) : IJsonOutput
{
    public static DifferenceOutput Of(KeyChange change, bool brief) =>
        new(
            change.Kind,
            DataWriter.TryText(change.Key),
            DataWriter.TryBinary(change.Key),
            PairOutput.OrNull(change.Before, brief),
            PairOutput.OrNull(change.After, brief)
        );
}
