namespace Loom.Jobs;

/// <summary>What a signal and a wait must have in common for that wait to receive the signal.</summary>
/// <param name="Kind">The kind of the signal's type (see <see cref="JobKindAttribute"/>).</param>
/// <param name="Key">The key of the signal or the wait, or null if it has none.</param>
internal readonly record struct SignalAddress(string Kind, string? Key)
{
    /// <summary>
    /// The name of a wait for this address in the journal, without its number, such as <c>parcel/a</c>. Waits are
    /// numbered for each address, so they keep their signals if a new version makes them in another order.
    /// </summary>
    public string Name => Key is null ? Kind : $"{Kind}/{Key}";

    /// <summary>Returns whether a text may be the key of a signal.</summary>
    public static bool IsKey(string key) =>
        key.Length <= JobKeys.MaxNameLength
        && JobKeys.IsId(key)
        && !$"/{key}".Contains(JobKeys.ChildSeparator, StringComparison.Ordinal);

    /// <exception cref="ArgumentException">The key is not valid.</exception>
    public static SignalAddress Of(string kind, string? key) =>
        key is null || IsKey(key)
            ? new(kind, key)
            : throw new ArgumentException(
                $"The key of a signal must have 1 to {JobKeys.MaxNameLength} characters, no control character, no '{JobKeys.ChildSeparator}' and no ':' at its start. Nothing was written.",
                nameof(key)
            );

    /// <summary>Returns the address of the wait that has this name in the journal, such as <c>parcel/a#1</c>.</summary>
    public static SignalAddress OfWait(string name)
    {
        string[] parts = name[..Math.Max(0, name.LastIndexOf('#'))].Split('/', 2);
        return new(parts[0], parts.ElementAtOrDefault(1));
    }

    /// <summary>Returns the address as messages name it, such as <c>'parcel' with the key 'a'</c>.</summary>
    public override string ToString() => Key is null ? $"'{Kind}' without a key" : $"'{Kind}' with the key '{Key}'";
}
