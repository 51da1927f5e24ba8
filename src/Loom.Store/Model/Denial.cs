using System.Globalization;
using System.Text;

namespace Loom.Store.Model;

/// <summary>What a user may not do. It names only what the caller has sent, so it tells nothing of the store.</summary>
/// <param name="Verb">read, write or use.</param>
/// <param name="Range">The keys.</param>
/// <param name="Lease">The lease, if it is about one; else 0.</param>
internal sealed record Denial(string Verb, KeyRange Range, long Lease = 0)
{
    // The message travels in a trailer of the response, whose size clients limit.
    private const int MostBytes = 100;

    /// <summary>PermissionDenied, with the user and what was refused. A null denial is a call that needs root.</summary>
    public static LoomException ToException(string user, Denial? denial) =>
        Refusals.ToException(
            LoomErrorCode.PermissionDenied,
            $"The user {Quote(user)} may not {denial?.Describe() ?? "make this call"}."
        );

    /// <summary>The caller's name is no user, as that of a certificate may be.</summary>
    public static LoomException OfUnknownUser(string user) =>
        Refusals.ToException(LoomErrorCode.PermissionDenied, $"There is no user {Quote(user)}.");

    private static string Quote(string name) => Quote(Encoding.UTF8.GetBytes(name));

    private static string Quote(ReadOnlyMemory<byte> key) =>
        key.Length <= MostBytes ? $"\"{PrintableKey.Escape(key)}\"" : $"\"{PrintableKey.Escape(key[..MostBytes])}...\"";

    private string Describe() =>
        Lease != 0 ? string.Create(CultureInfo.InvariantCulture, $"{Verb} the lease {Lease:x}")
        : Range.IsSingle ? $"{Verb} the key {Quote(Range.Start)}"
        : Range.End.Span is [0] ? $"{Verb} all keys from {Quote(Range.Start)}"
        : $"{Verb} all keys from {Quote(Range.Start)} to {Quote(Range.End)}";
}
