using Loom.Server.Cli.Shell;
using Loom.Store;

namespace Loom.Server.Cli.Data;

/// <summary>A change of a key. A delete has no value, and none of the numbers after it.</summary>
internal sealed record ChangeOutput(
    string Type,
    long Revision,
    string? Key,
    byte[]? KeyBase64,
    string? Value,
    byte[]? ValueBase64,
    long? CreateRevision,
    long? ModRevision,
    long? Version,
    long? Lease,
    PairOutput? Previous
) : IJsonOutput
{
    public static ChangeOutput Of(WatchEvent change)
    {
        PairOutput pair = PairOutput.Of(change.Pair);
        PairOutput? put = EventText.IsPut(change) ? pair : null;
        return new(
            put is null ? "delete" : "put",
            pair.ModRevision,
            pair.Key,
            pair.KeyBase64,
            put?.Value,
            put?.ValueBase64,
            put?.CreateRevision,
            put?.ModRevision,
            put?.Version,
            put?.Lease,
            PairOutput.OrNull(change.Previous)
        );
    }
}
