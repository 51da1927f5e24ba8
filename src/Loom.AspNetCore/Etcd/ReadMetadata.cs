using Loom.Platform;
using Loom.Store.Model;
using Microsoft.Extensions.Primitives;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// How fresh a Range or a read-only Txn must be. etcd's request says only "serializable" or not, so Loom's other choices
/// are metadata. A server that does not know them ignores them, and a request that is not serializable stays safe.
/// </summary>
internal static class ReadMetadata
{
    /// <summary>A duration: the read may be that old (R2). It decides alone, also for a serializable request.</summary>
    public const string MaxAge = "loom-max-age";

    /// <summary>"keys": a read by lease waits only for writes to its own keys (G7). "store", the default: for all (R3).</summary>
    public const string Scope = "loom-read-scope";

    /// <exception cref="LoomException">A value is wrong, or is given twice.</exception>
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
