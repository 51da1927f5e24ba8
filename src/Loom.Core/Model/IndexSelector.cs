namespace Loom.Store.Model;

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
}
