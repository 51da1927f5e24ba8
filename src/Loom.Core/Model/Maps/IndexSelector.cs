namespace Loom.Core.Model;

/// <summary>Says which values a record has in an index. It is the translation of the lambdas of <c>AddIndex</c>.</summary>
/// <param name="Parts">The indexed value, or the parts of its tuple. Null is a value like any other.</param>
/// <param name="Each">A list or dictionary for each of whose elements the parts are computed, or null to compute them
/// once.</param>
/// <param name="Where">A condition without which the record or the element gives no entry, or null.</param>
internal sealed record IndexSelector(Term[] Parts, Term? Each = null, Term? Where = null)
{
    /// <summary>Describes the selector for people, as in <c>element, _.Date for each of _.Tags</c>.</summary>
    public override string ToString() =>
        string.Join<Term>(", ", Parts)
        + (Each is null ? "" : $" for each of {Each}")
        + (Where is null ? "" : $" where {Where}");

    /// <summary>Returns whether a selector that was parsed has all that its terms need. Any caller may have stored it.</summary>
    public bool IsComplete() =>
        Array.TrueForAll(Parts, Term.IsComplete)
        && (Each is null || Term.IsComplete(Each))
        && (Where is null || Term.IsComplete(Where));

    /// <summary>Returns all terms of the selector, at any depth.</summary>
    public List<Term> Terms()
    {
        List<Term> terms = [.. Parts.Append(Where).Append(Each).OfType<Term>()];
        for (int i = 0; i < terms.Count; i++)
        {
            terms.AddRange(terms[i].Operands);
        }

        return terms;
    }

    /// <summary>Returns whether one of the selector's terms matches, at any depth.</summary>
    public bool Has(Func<Term, bool> matches) => Terms().Any(matches);
}
