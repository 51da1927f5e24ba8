using System.Globalization;

namespace Loom.Scenarios.Typed;

/// <summary>
/// Runs <see cref="RandomTransactions"/> one after the other on a dictionary, in the order of their revisions. Each read
/// must see there what it saw in the cluster. A query outside a transaction must see the rows as of its own revision.
/// </summary>
internal sealed class SerialChecker
{
    private readonly SortedDictionary<int, Row> rows = [];

    public SerialChecker(IReadOnlyList<TransactionRecord> serial)
    {
        Queue<Step> queries = new(
            serial
                .SelectMany(one => one.Steps)
                .Where(step => step.Kind == StepKind.QueryBefore)
                .OrderBy(step => step.Revision)
        );
        foreach (TransactionRecord transaction in serial)
        {
            CheckQueries(queries, before: transaction.Revision);
            Run(transaction);
        }

        CheckQueries(queries, before: long.MaxValue);
    }

    public List<Finding> Found { get; } = [];

    /// <summary>The records after the last transaction.</summary>
    public IReadOnlyDictionary<int, Row> Rows => rows;

    public static int KeyOf(string seen) => int.Parse(seen.Split('=')[0], CultureInfo.InvariantCulture);

    private static Anomaly Classify(TransactionRecord transaction, Step read, string[] expected) =>
        read.Kind == StepKind.Query ? Anomaly.WrongQuery
        : read.Kind == StepKind.Count
        || (read.Kind != StepKind.Get && !expected.Select(KeyOf).SequenceEqual(read.Seen.Select(KeyOf)))
            ? Anomaly.Phantom
        : transaction.Steps.Any(step => step.Writes && step.Key == read.Key) ? Anomaly.LostUpdate
        : Anomaly.WriteSkew;

    private void CheckQueries(Queue<Step> queries, long before)
    {
        while (queries.TryPeek(out Step? query) && query.Revision < before)
        {
            queries.Dequeue();
            string[] expected = Read(query);
            if (!expected.SequenceEqual(query.Seen))
            {
                Found.Add(
                    new Finding(
                        Anomaly.WrongQuery,
                        $"the query with seed {query.Number} at revision {query.Revision} saw [{string.Join(' ', query.Seen)}], not [{string.Join(' ', expected)}]"
                    )
                );
            }
        }
    }

    private void Run(TransactionRecord transaction)
    {
        foreach ((int number, Step step) in transaction.Steps.Index())
        {
            if (step.Kind == StepKind.Put)
            {
                rows[step.Key] = new Row(step.Number, $"{transaction.Id}.{number}");
            }
            else if (step.Kind == StepKind.Delete)
            {
                rows.Remove(step.Key);
            }
            else if (
                step.Kind != StepKind.QueryBefore
                && Read(step) is var expected
                && !expected.SequenceEqual(step.Seen)
            )
            {
                Found.Add(
                    new Finding(
                        Classify(transaction, step, expected),
                        $"{step.Kind}({step.Key}, {step.Number}) of {transaction.Id} at revision {transaction.Revision} saw [{string.Join(' ', step.Seen)}], not [{string.Join(' ', expected)}]"
                    )
                );
            }
        }
    }

    private string[] Read(Step step)
    {
        if (step.Kind is StepKind.Query or StepKind.QueryBefore)
        {
            return new RandomQuery(step.Number).Expect(rows);
        }

        string[] found =
        [
            .. rows.Where(row =>
                    step.Kind switch
                    {
                        StepKind.Get => row.Key == step.Key,
                        StepKind.Index => row.Value.Group == step.Number,
                        _ => row.Key >= step.Key && row.Key < step.Number,
                    }
                )
                .Select(row => $"{row.Key}={row.Value.Stamp}"),
        ];
        return step.Kind switch
        {
            StepKind.Count => [$"{found.Length}"],
            StepKind.Last => [.. found.TakeLast(1)],
            _ => found,
        };
    }
}
