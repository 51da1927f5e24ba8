using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Does those reads of a command in advance whose failure apply could not turn into a refusal.</summary>
/// <remarks>
/// <para>The outcome depends on the values that the command compares, keeps, adds to or indexes for a build. No
/// member can apply the entry without them. So a member reads them before it proposes the command, and again before it
/// applies it (rule S9).</para>
/// <para>A query of an old revision costs each replica something else, so it cannot count against the budget in the
/// log. The proposer runs it, and refuses the command if it costs too much (rule S12).</para>
/// <para>Both branches of a transaction are read, because it is not known yet which will run.</para>
/// </remarks>
internal static class ReadsBeforeApply
{
    /// <summary>A command whose reads cost more than this is sent as a large write at once.</summary>
    public const long SmallBytes = 2 << 20;

    /// <summary>
    /// Returns the limit for the reads that one replica makes by itself for a command with this budget. It is generous,
    /// because the proposer or the command's own meter has passed them. It only guards against a state that has changed
    /// since.
    /// </summary>
    public static long LimitAtApply(long budget) => (4 * budget) + (2 * SmallBytes);

    /// <summary>Returns whether a command has anything to read before it is proposed.</summary>
    public static bool AreNeeded(Command command) =>
        CommandWriter.ReadsValues(command) || (command is TransactionCommand own && ReadsHistory(own.Transaction));

    /// <summary>
    /// Reads the stored values on which the outcome of an encoded command depends, only to find out whether they are
    /// intact.
    /// </summary>
    /// <exception cref="LoomException">One of the records is damaged.</exception>
    public static void Verify(ReadOnlyMemory<byte> payload, in ReadView state)
    {
        try
        {
            if (CommandWriter.ReadsValues(payload.Span))
            {
                Command command = CommandReader.Decode(payload);
                Read(command, state.Within(new WorkMeter(LimitAtApply(command.Budget.Bytes))), withHistory: false);
            }
        }
        catch (Exception exception) when (exception is CommandFormatException or WorkExceededException)
        {
            // Apply deals with an entry that cannot be decoded, or that costs too much.
        }
    }

    /// <summary>Does the reads of a command, and drops their results.</summary>
    /// <param name="command">The command.</param>
    /// <param name="state">A view with a meter.</param>
    /// <param name="withHistory">Whether to run the queries of old revisions too.</param>
    /// <exception cref="LoomException">One of the records is damaged.</exception>
    public static void Read(Command command, in ReadView state, bool withHistory)
    {
        if (command is PutCommand put)
        {
            Read(put.Put, state, withHistory);
        }
        else if (command is TransactionCommand transaction)
        {
            Read(transaction.Transaction, state, withHistory);
        }
    }

    private static bool ReadsHistory(Transaction transaction) =>
        transaction.Success.Any(ReadsHistory) || transaction.Failure.Any(ReadsHistory);

    private static bool ReadsHistory(Operation operation) =>
        operation is RangeOperation { Query.Revision.Number: > 0 }
        || (operation is NestedOperation nested && ReadsHistory(nested.Transaction));

    private static void Read(Transaction transaction, in ReadView state, bool withHistory)
    {
        foreach (Compare compare in transaction.Compares.Each())
        {
            if (compare.ReadsValues)
            {
                _ = CompareRule.Holds(compare, state);
            }
        }

        foreach (Operation operation in transaction.Success.Concat(transaction.Failure))
        {
            Read(operation, state, withHistory);
        }
    }

    private static void Read(Operation operation, in ReadView state, bool withHistory)
    {
        switch (operation)
        {
            case PutOperation { ReadsRecord: true } put:
                _ = state.Find(put.Key, 0);
                break;
            case NestedOperation nested:
                Read(nested.Transaction, state, withHistory);
                break;
            case RangeOperation { Query: { Revision.Number: > 0 } query }
                when withHistory && query.Revision.Number >= state.CompactRevision:
                // This replica may not have reached the revision yet. Its newest one is the closest.
                Revision known = new(Math.Min(query.Revision.Number, state.Revision));
                _ = RangeRule.Run(query with { Revision = known }, state);
                break;
            case IndexOperation { ReadsRecords: true } step:
                _ = IndexBuildRule.Read(step.Records, state).Count();
                break;
            case IndexOperation or PutOperation or DeleteOperation or RangeOperation or ConflictOperation:
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(operation));
        }
    }
}
