namespace Loom.Core.Model;

/// <summary>Says which values a record has in an index. It is the translation of the lambdas of <c>AddIndex</c>.</summary>
/// <param name="Parts">The indexed value, or the parts of its tuple. A single part that is null gives no entry.</param>
/// <param name="Each">A list or dictionary for each of whose elements the parts are computed, or null to compute them
/// once.</param>
/// <param name="Where">A condition without which the record or the element gives no entry, or null.</param>
internal sealed record IndexSelector(IndexTerm[] Parts, IndexTerm? Each = null, IndexTerm? Where = null)
{
    /// <summary>Describes the selector for people, as in <c>element, _.Date for each of _.Tags</c>.</summary>
    public override string ToString() =>
        string.Join<IndexTerm>(", ", Parts)
        + (Each is null ? "" : $" for each of {Each}")
        + (Where is null ? "" : $" where {Where}");

    /// <summary>Returns whether a selector that was parsed has all that its terms need. Any caller may have stored it.</summary>
    public bool IsComplete() =>
        Array.TrueForAll(Parts, IsComplete)
        && (Each is null || IsComplete(Each))
        && (Where is null || IsComplete(Where));

    private static bool IsComplete(IndexTerm? term) =>
        term
            is { Operands: not null, Position: >= 0 }
                and not { Kind: TermKind.Member or TermKind.RequiredMember, Name: null }
        && Array.TrueForAll(term.Operands, IsComplete);
}
