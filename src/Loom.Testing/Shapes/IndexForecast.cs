using Loom.Core.Model;
using Loom.Core.Shapes;

namespace Loom.Testing.Shapes;

/// <summary>
/// Tells from a stored shape whether records may lack what an index reads. A host can look at the records, but a test has none.
/// </summary>
/// <param name="selector">The selector of the index.</param>
/// <param name="shape">The shape in which to find the places that it reads.</param>
internal sealed class IndexForecast(IndexSelector selector, ValueShape shape)
{
    /// <summary>Returns why some records may not store the indexed value, as a part of a sentence, or null.</summary>
    /// <param name="selector">The selector of the index.</param>
    /// <param name="own">The shape of the release.</param>
    /// <param name="version">The version of the release's map.</param>
    /// <param name="stored">The shape of production.</param>
    public static string? FindGap(IndexSelector selector, MapShape own, int version, MapShape stored)
    {
        if (own.Versions.GetValueOrDefault(version) is not { } current)
        {
            return null;
        }

        IndexForecast release = new(selector, current);
        IEnumerable<string?> gaps =
            from records in stored.Versions
            where records.Key <= Math.Min(version, stored.WrittenVersion)
            let production = new IndexForecast(selector, records.Value)
            from term in selector.Parts.Append(selector.Each).Append(selector.Where).SelectMany(TermsOf)
            select records.Key == version
                ? production.GapOfDefault(term)
                : production.GapOfUpgrade(term, release, records.Key);
        return gaps.FirstOrDefault(gap => gap is not null);
    }

    private static IEnumerable<Term> TermsOf(Term? term) =>
        term is null ? [] : term.Operands.SelectMany(TermsOf).Append(term);

    /// <summary>In the release's own version, a missing member matters only if the index has no default for it.</summary>
    private string? GapOfDefault(Term term) =>
        term.Kind == TermKind.RequiredMember && MemberAt(term) is null or { MayBeMissing: true }
            ? $"records may lack {term.Name}, which has no constant default"
            : null;

    /// <summary>An index reads an older record as it is stored, and never runs the upgrade function.</summary>
    private string? GapOfUpgrade(Term term, IndexForecast release, int version)
    {
        if (term.Kind is TermKind.Member or TermKind.RequiredMember && TypeAt(term) is null)
        {
            return $"records of version {version} do not store {term.Name} in that place";
        }

        if (
            term.Kind is TermKind.Read or TermKind.EnumName or TermKind.KnownFlags
            && release.TypeAt(term.Operands[0]) is { } wanted
            && TypeAt(term.Operands[0])?.Forms.FirstOrDefault(form => !ShapeForms.Holds(wanted.Forms[0], form))
                is { } other
        )
        {
            return $"records of version {version} store {term.Operands[0].Name ?? "the value"} as {other}";
        }

        return GapOfDefault(term);
    }

    private MemberShape? MemberAt(Term term) =>
        TypeAt(term.Operands[0])?.Members?.FirstOrDefault(member => member.Name == term.Name);

    /// <summary>Returns what is stored at the place that a term names, or null if the shape has no such place.</summary>
    private TypeShape? TypeAt(Term term)
    {
        int? position = term.Kind switch
        {
            TermKind.Record => 0,
            TermKind.Element => TypeAt(selector.Each!)?.Element,
            TermKind.Item => TypeAt(term.Operands[0])?.Element,

            // The entry of a dictionary is a member too.
            TermKind.Member or TermKind.RequiredMember => MemberAt(term)?.Type ?? TypeAt(term.Operands[0])?.Element,
            _ => null,
        };
        return position is { } known ? shape.Types[known] : null;
    }
}
