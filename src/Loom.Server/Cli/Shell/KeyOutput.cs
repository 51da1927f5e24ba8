namespace Loom.Server.Cli.Shell;

/// <summary>A key in a list in JSON output. In the audit feed, <c>Change</c> is "put" or "delete".</summary>
internal sealed record KeyOutput(string? Key, byte[]? KeyBase64, string? Change)
{
    public static KeyOutput Of(ReadOnlyMemory<byte> key, string? change = null) =>
        new(DataWriter.TryText(key), DataWriter.TryBinary(key), change);
}
