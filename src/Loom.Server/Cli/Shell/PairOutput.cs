namespace Loom.Server.Cli.Shell;

/// <summary>A key with its value and its revisions, in JSON output.</summary>
internal sealed record PairOutput(
    string? Key,
    byte[]? KeyBase64,
    string? Value,
    byte[]? ValueBase64,
    long CreateRevision,
    long ModRevision,
    long Version,
    long Lease
) : IJsonOutput
{
    public static PairOutput Of(KeyValue pair, bool keysOnly = false) =>
        new(
            DataWriter.TryText(pair.Key),
            DataWriter.TryBinary(pair.Key),
            keysOnly ? null : DataWriter.TryText(pair.Value),
            keysOnly ? null : DataWriter.TryBinary(pair.Value),
            pair.CreateRevision.Number,
            pair.ModRevision.Number,
            pair.Version,
            pair.Lease.Number
        );

    public static PairOutput? OrNull(KeyValue? pair, bool keysOnly = false) => pair is null ? null : Of(pair, keysOnly);
}
