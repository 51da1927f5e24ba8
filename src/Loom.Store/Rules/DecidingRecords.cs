using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Reads the records on which the outcome of a command depends: the values that it compares, and those that a put keeps
/// or adds to.
/// </summary>
/// <remarks>
/// No member can apply the entry without them. So a member reads them before it proposes the command, and again before
/// it applies it (rule S9). Both branches of a transaction count, and <see cref="RequestWork"/> has bounded their size.
/// </remarks>
internal static class DecidingRecords
{
    /// <summary>
    /// Reads the stored values on which the outcome of an encoded command depends, only to find out whether they are
    /// intact.
    /// </summary>
    /// <exception cref="LoomException">One of the records is damaged.</exception>
    public static void Read(ReadOnlyMemory<byte> payload, in ReadView state)
    {
        try
        {
            if (CommandWriter.ReadsValues(payload.Span))
            {
                Read(CommandReader.Decode(payload), state);
            }
        }
        catch (CommandFormatException)
        {
            // Apply deals with an entry that cannot be decoded.
        }
    }

    /// <summary>
    /// Reads the stored values on which the outcome of a command depends, only to find out whether they are intact.
    /// </summary>
    /// <exception cref="LoomException">One of the records is damaged.</exception>
    public static void Read(Command command, in ReadView state)
    {
        if (command is PutCommand put)
        {
            Read(put.Put, state);
        }
        else if (command is TransactionCommand transaction)
        {
            Read(transaction.Transaction, state);
        }
    }

    private static void Read(Transaction transaction, in ReadView state)
    {
        for (int i = 0; i < transaction.Compares.Count; i++)
        {
            if (transaction.Compares[i] is { Target: CompareTarget.Value } compare)
            {
                _ = CompareRule.Holds(compare, state);
            }
        }

        Read(transaction.Success, state);
        Read(transaction.Failure, state);
    }

    private static void Read(IReadOnlyList<Operation> operations, in ReadView state)
    {
        for (int i = 0; i < operations.Count; i++)
        {
            if (operations[i] is PutOperation put)
            {
                Read(put, state);
            }
            else if (operations[i] is NestedOperation nested)
            {
                Read(nested.Transaction, state);
            }
        }
    }

    private static void Read(PutOperation put, in ReadView state)
    {
        if (put.ReadsRecord)
        {
            _ = state.Find(put.Key, 0);
        }
    }
}
