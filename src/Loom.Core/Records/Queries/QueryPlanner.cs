using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Lists the ways in which the keys of a map, and each of its indexes, can serve a query (rule X7).</summary>
internal sealed class QueryPlanner
{
    private readonly IQueriedMap map;
    private readonly StoreQuery query;
    private readonly Term[] conditions;
    private readonly Constraint[] constraints;

    public QueryPlanner(IQueriedMap map, StoreQuery query)
    {
        this.map = map;
        this.query = query;
        conditions = Logic.PartsOf(query.Filter);
        constraints = [.. conditions.SelectMany(Constraint.ImpliedBy)];
    }

    /// <summary>Returns the plan that needs no index. It serves every query.</summary>
    public QueryPlan ByKeys() =>
        new PlanBuilder(query, null, map.KeyParts, map.Indexes.Keys.Records, conditions, constraints).Build();

    /// <summary>Returns the plans by an index. There is none if the index may lack a record that the query must find.</summary>
    public IEnumerable<QueryPlan> By(IndexLayout index)
    {
        IndexSelector selector = index.Definition.Selector;
        if (selector.Each is null)
        {
            return TryBuild(index, conditions, constraints) is { } plan ? [plan] : [];
        }

        // An index of a list has no entry for an empty list, so the query must ask for an element of that list. What it asks
        // of that one element then counts as its conditions.
        IEnumerable<QueryPlan?> plans =
            from loop in conditions
            where loop is { Kind: TermKind.Any, Position: 0 } && loop.Operands[0].Equals(selector.Each)
            let inner = Logic.PartsOf(loop.Operands[1])
            select TryBuild(
                index,
                [.. conditions.Where(one => !ReferenceEquals(one, loop)), .. inner],
                [.. constraints, .. inner.SelectMany(Constraint.ImpliedBy)],
                loop
            );
        return plans.OfType<QueryPlan>();
    }

    /// <summary>Returns whether each record that meets a condition of the query meets one of an index too.</summary>
    private static bool Implies(Constraint given, Term wanted) =>
        Constraint.Of(wanted).Any(given.Implies)
        || (
            wanted.Kind == TermKind.Not
            && wanted.Operands[0].Kind == TermKind.In
            && Constraint.Of(wanted.Operands[0]).Any(given.Excludes)
        );

    private QueryPlan? TryBuild(IndexLayout index, Term[] wanted, Constraint[] limits, Term? loop = null)
    {
        IndexSelector selector = index.Definition.Selector;
        PlanBuilder builder = new(query, index, selector.Parts, map.Indexes.Keys.Entries(index.Id), wanted, limits);
        foreach (Term required in Logic.PartsOf(selector.Where))
        {
            if (Array.Find(limits, given => Implies(given, required)) is not { } proof)
            {
                return null;
            }

            builder.NoteServed(
                proof.Condition,
                isExact: Constraint.Of(required).Any(own => Implies(own, proof.Condition))
            );
        }

        if (loop is not null)
        {
            builder.NoteServed(loop, isExact: true);
        }

        return builder.Build();
    }
}
