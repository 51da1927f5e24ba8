namespace Loom.Core.Model;

/// <summary>The groups that a query has found so far, each with its aggregates.</summary>
/// <param name="grouping">The keys and the aggregates.</param>
/// <param name="order">The order of the records. As in LINQ, groups are in the order of their first records.</param>
internal sealed class GroupTable(Grouping grouping, RowOrder order)
{
    private const int AggregateBytes = 192;

    private readonly Dictionary<Scalar[], Group> groups = new(new KeysEquality());

    // What the present record adds. It is all computed first, so that a record that fails halfway changes nothing.
    private readonly Scalar[] keys = new Scalar[grouping.Keys.Length];
    private readonly Scalar?[] values = new Scalar?[grouping.Aggregates.Length];

    /// <summary>About the memory that the groups take.</summary>
    public long Bytes { get; private set; }

    public IEnumerable<GroupState> States =>
        groups.Values.Select(group => new GroupState(
            group.Keys,
            group.First,
            Array.ConvertAll(group.Aggregates, one => one.State)
        ));

    /// <summary>The place of each group's first record, and its keys followed by the results of its aggregates.</summary>
    public IEnumerable<(RowPlace First, Scalar[] Columns)> Results =>
        groups.Values.Select(group =>
            (group.First, (Scalar[])[.. group.Keys, .. group.Aggregates.Select(one => one.Result)])
        );

    /// <summary>Computes what the evaluator's record would add.</summary>
    public void Evaluate(Evaluator evaluator, ref ValueRoom room)
    {
        for (int i = 0; i < keys.Length; i++)
        {
            keys[i] = room.Take(evaluator.Evaluate(grouping.Keys[i]));
        }

        for (int i = 0; i < values.Length; i++)
        {
            Term[] operands = grouping.Aggregates[i].Operands;
            values[i] = evaluator.Holds(operands[1]) ? room.Take(evaluator.Evaluate(operands[2])) : null;
        }
    }

    /// <summary>Adds the record that was evaluated last, given its place in the order.</summary>
    public void Add(Scalar[] sortValues, ReadOnlySpan<byte> id)
    {
        Group group = Find(keys, sortValues, id);
        for (int i = 0; i < values.Length; i++)
        {
            if (values[i] is { } value)
            {
                Count(group, value);
                group.Aggregates[i].Add(value);
            }
        }
    }

    public void Merge(GroupState state)
    {
        Group group = Find(state.Keys, state.First.Values, state.First.Id);
        for (int i = 0; i < values.Length; i++)
        {
            Count(group, state.Aggregates[i][1]);
            group.Aggregates[i].Merge(state.Aggregates[i]);
        }
    }

    private static Scalar[] Detach(Scalar[] values) => Array.ConvertAll(values, static one => one.Detach());

    /// <summary>Counts the memory for a text that a minimum or a maximum may keep.</summary>
    private void Count(Group group, in Scalar value)
    {
        if (value.Length > group.LongestText)
        {
            Bytes += 2L * values.Length * (value.Length - group.LongestText);
            group.LongestText = value.Length;
        }
    }

    private Group Find(Scalar[] wanted, Scalar[] sortValues, ReadOnlySpan<byte> id)
    {
        if (!groups.TryGetValue(wanted, out Group? group))
        {
            group = new(Array.ConvertAll(grouping.Aggregates, one => new Accumulator(one.Kind, one.FormKind)));
            groups.Add(Detach(wanted), group);
            Bytes += Row.OverheadBytes + (2 * Row.BytesOf(wanted)) + (AggregateBytes * values.Length);
        }
        else if (order.Compare(sortValues, id, group.First) >= 0)
        {
            return group;
        }
        else
        {
            Bytes -= Row.BytesOf(group.First.Values) + group.First.Id.Length;
        }

        // Equal keys may differ, as 1.0 and 1.00 do. LINQ returns those of the first record.
        group.Keys = Detach(wanted);
        group.First = new(Detach(sortValues), id.ToArray());
        Bytes += Row.BytesOf(sortValues) + id.Length;
        return group;
    }

    private sealed class Group(Accumulator[] aggregates)
    {
        public Accumulator[] Aggregates => aggregates;

        public Scalar[] Keys { get; set; } = [];

        public RowPlace First { get; set; } = null!;

        public int LongestText { get; set; }
    }

    private sealed class KeysEquality : IEqualityComparer<Scalar[]>
    {
        public bool Equals(Scalar[]? x, Scalar[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(Scalar[] obj)
        {
            int hash = 0;
            foreach (Scalar key in obj)
            {
                hash = (31 * hash) + key.GetHashCode();
            }

            return hash;
        }
    }
}
