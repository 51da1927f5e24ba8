namespace Loom.Store.Model;

/// <summary>The damaged records of one member (S9).</summary>
/// <param name="Repaired">How many it has repaired since its state was opened.</param>
/// <param name="Lost">Those of which no member that responds has a copy.</param>
/// <param name="AllResponded">Every other member was asked for each of them.</param>
internal sealed record DamageReport(long Repaired, IReadOnlyList<LostRecord> Lost, bool AllResponded)
{
    private const int MostNames = 10;

    public static DamageReport None { get; } = new(0, [], true);

    /// <summary>For the status, which every user may read: so it names no key. Null: nothing is lost.</summary>
    public string? Warning =>
        Lost.Count == 0
            ? null
            : $"Damaged values without a good copy: {Lost.Count}. Run loom doctor: it names their keys.";

    /// <summary>Null: there are none.</summary>
    public string? NamesOf(bool isHistory) =>
        Lost.Where(one => one.IsHistory == isHistory).ToArray() is [_, ..] some ? Names(some) : null;

    /// <summary>The first of them.</summary>
    public static string Names(IReadOnlyList<LostRecord> lost) =>
        string.Join(", ", lost.Take(MostNames).Select(one => one.Name))
        + (lost.Count > MostNames ? $", and {lost.Count - MostNames} more" : "");
}

/// <summary>A version of a key whose value is lost.</summary>
/// <param name="Key">Null: not known yet.</param>
/// <param name="Revision">Of the version.</param>
/// <param name="IsHistory">A later write has replaced or deleted it.</param>
internal sealed record LostRecord(byte[]? Key, long Revision, bool IsHistory)
{
    public string Name => $"{(Key is null ? "a key" : $"\"{PrintableKey.Escape(Key)}\"")} at revision {Revision}";
}
