using Loom.Core.Model;

namespace Loom.Store.Model;

/// <summary>Says how many damaged records one member has repaired, and which it cannot repair (rule S9).</summary>
/// <param name="Repaired">The number of records that the member has repaired since its state was opened.</param>
/// <param name="Lost">The damaged records of which no responding member has a copy.</param>
/// <param name="AllResponded">True if every other member has responded to the request for each lost record.</param>
internal sealed record DamageReport(long Repaired, IReadOnlyList<LostRecord> Lost, bool AllResponded)
{
    private const int MostNames = 10;

    public static DamageReport None { get; } = new(0, [], true);

    /// <summary>
    /// The warning for the member's status, or null if no value is lost. It names no key, because every user may read
    /// the status.
    /// </summary>
    public string? Warning =>
        Lost.Count == 0
            ? null
            : $"Damaged values without a good copy: {Lost.Count}. Run loom doctor: it names their keys.";

    /// <summary>
    /// Returns the names of the lost old versions if <paramref name="isHistory"/> is true, and otherwise those of the
    /// lost current values. It returns null if there are none.
    /// </summary>
    public string? NamesOf(bool isHistory) =>
        Lost.Where(one => one.IsHistory == isHistory).ToArray() is [_, ..] some ? Names(some) : null;

    /// <summary>
    /// Returns a text that names the first ten of these lost records, and says how many more there are.
    /// </summary>
    public static string Names(IReadOnlyList<LostRecord> lost) =>
        string.Join(", ", lost.Take(MostNames).Select(one => one.Name))
        + (lost.Count > MostNames ? $", and {lost.Count - MostNames} more" : "");
}

/// <summary>A version of a key whose value is lost.</summary>
/// <param name="Key">The key, or null if it is not known yet.</param>
/// <param name="Revision">The revision at which the version was written.</param>
/// <param name="IsHistory">True if a later write has replaced or deleted this version.</param>
internal sealed record LostRecord(byte[]? Key, long Revision, bool IsHistory)
{
    public string Name => $"{(Key is null ? "a key" : $"\"{PrintableKey.Escape(Key)}\"")} at revision {Revision}";
}
