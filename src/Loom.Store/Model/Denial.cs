using System.Globalization;
using System.Text;
using Loom.Core.Model;

namespace Loom.Store.Model;

/// <summary>
/// Describes an access that was denied to a user, for the error message. It names only what the caller has sent, so it
/// reveals nothing about the data in the store.
/// </summary>
/// <param name="Verb">What the user tried to do: "read", "write" or "use".</param>
/// <param name="Range">The keys that the user tried to access.</param>
/// <param name="Lease">The id of the lease if the denial is about one, and otherwise 0.</param>
internal sealed record Denial(string Verb, KeyRange Range, long Lease = 0)
{
    // A longer key is cut off, because the message travels in a response trailer, whose size clients limit.
    private const int MostBytes = 100;

    /// <summary>
    /// Returns a PermissionDenied exception that names the user and what was denied. Pass a null
    /// <paramref name="denial"/> for a call that needs the root role.
    /// </summary>
    public static LoomException ToException(string user, Denial? denial) =>
        Refusals.ToException(
            LoomErrorCode.PermissionDenied,
            $"The user {Quote(user)} may not {denial?.Describe() ?? "make this call"}."
        );

    /// <summary>
    /// Returns a PermissionDenied exception for a caller whose name belongs to no user. That can happen when the name
    /// comes from a client certificate.
    /// </summary>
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
