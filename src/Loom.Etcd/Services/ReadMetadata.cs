using Loom.Platform;
using Loom.Store.Model;
using Microsoft.Extensions.Primitives;

namespace Loom.Etcd.Services;

/// <summary>
/// Reads from a call's metadata how fresh a Range or a read-only Txn must be. etcd's request says only "serializable"
/// or not, so Loom's other choices are headers. A server that does not know them ignores them, and a request that is
/// not serializable is then still safe.
/// </summary>
internal static class ReadMetadata
{
    /// <summary>
    /// The header with a duration, which is the max age of the data that the read may return (rule R2). It overrides
    /// the request's own "serializable".
    /// </summary>
    public const string MaxAge = "loom-max-age";

    /// <summary>
    /// The header that says which writes a read under a read lease waits for. With "keys" it waits only for writes to
    /// its own keys (rule G7). With "store", the default, it waits for all (rule R3).
    /// </summary>
    public const string Scope = "loom-read-scope";

    /// <summary>Returns the consistency that the headers and the request ask for.</summary>
    /// <exception cref="LoomException">A header has a wrong value, or is given twice.</exception>
    public static ReadConsistency Consistency(IHeaderDictionary headers, bool isSerializable)
    {
        ReadConsistency linearizable = Text(headers, Scope) switch
        {
            null or "store" => ReadConsistency.WholeStore,
            "keys" => ReadConsistency.Linearizable,
            { } other => throw Wrong(Scope, other, "keys or store"),
        };
        if (Text(headers, MaxAge) is not { } age)
        {
            return isSerializable ? ReadConsistency.Local : linearizable;
        }

        return ReadConsistency.Bounded(
            GoDuration.Parse(age) ?? throw Wrong(MaxAge, age, "one duration such as 500ms or 5s, of at most 596h")
        );
    }

    private static string? Text(IHeaderDictionary headers, string name) =>
        headers.TryGetValue(name, out StringValues values) ? values.ToString() : null;

    private static LoomException Wrong(string name, string value, string allowed) =>
        new(
            LoomErrorCode.InvalidRequest,
            $"The metadata {name} is {SettingText.Quoted(value)}. Nothing was applied. Write {allowed}."
        );
}
