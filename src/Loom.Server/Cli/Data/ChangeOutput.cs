using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>
/// The JSON output for one change of a key. A delete has no value, create revision, mod revision, version or lease.
/// </summary>
internal readonly struct ChangeOutput(WatchEvent change) : IJsonOutput
{
    private readonly PairOutput pair = PairOutput.Of(change.KeyValue);

    public string Type => Put is null ? "delete" : "put";
    public long Revision => pair.ModRevision;
    public string? Time { get; init; }
    public string? Key => pair.Key;
    public byte[]? KeyBase64 => pair.KeyBase64;
    public string? Value => Put?.Value;
    public byte[]? ValueBase64 => Put?.ValueBase64;
    public long? CreateRevision => Put?.CreateRevision;
    public long? ModRevision => Put?.ModRevision;
    public long? Version => Put?.Version;
    public long? Lease => Put?.Lease;
    public PairOutput? Previous => PairOutput.OrNull(change.Previous);

    private PairOutput? Put => EventText.IsPut(change) ? pair : null;
}
