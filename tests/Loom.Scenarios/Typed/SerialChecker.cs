using System.Globalization;

namespace Loom.Scenarios.Typed;

/// <summary>
/// Runs <see cref="RandomTransactions"/> one after the other on a dictionary, in the order of their revisions. Each read
/// must see there what it saw in the cluster.
/// </summary>
internal sealed class SerialChecker
{
    private readonly SortedDictionary<int, Row> rows = [];

    public SerialChecker(IEnumerable<TransactionRecord> serial)
    {
        foreach (TransactionRecord transaction in serial)
        {
            Run(transaction);
        }
    }

    public List<Finding> Found { get; } = [];

    /// <summary>The records after the last transaction.</summary>
    public IReadOnlyDictionary<int, Row> Rows => rows;

    public static int KeyOf(string seen) => int.Parse(seen.Split('=')[0], CultureInfo.InvariantCulture);

    private static Anomaly Classify(TransactionRecord transaction, Step read, string[] expected) =>
        read.Kind == StepKind.Count
        || (read.Kind != StepKind.Get && !expected.Select(KeyOf).SequenceEqual(read.Seen.Select(KeyOf)))
            ? Anomaly.Phantom
        : transaction.Steps.Any(step => step.Writes && step.Key == read.Key) ? Anomaly.LostUpdate
        : Anomaly.WriteSkew;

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
            else if (Read(step) is var expected && !expected.SequenceEqual(step.Seen))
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
