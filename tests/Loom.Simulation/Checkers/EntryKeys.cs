using System.Text;
using Loom.Raft;
using Loom.Raft.Proposals;
using Loom.Store.Commands;

namespace Loom.Simulation.Checkers;

/// <summary>
/// Knows which keys each entry of any log may write (G9). It shares only the decoder with the product, so it notices a
/// leader that takes a write of a leased key for another one.
/// </summary>
internal sealed class EntryKeys
{
    /// <summary>Stands for a change that may affect a read of any key.</summary>
    private const string AnyKey = "*";

    private readonly Dictionary<(long Index, long Term), string[]> written = [];

    public void Note(Entry entry)
    {
        if (!written.ContainsKey((entry.Index, entry.Term)))
        {
            written.Add((entry.Index, entry.Term), [.. KeysOf(entry)]);
        }
    }

    /// <summary>Whether this entry may change the result of a read inside these prefixes, which commas separate.</summary>
    public bool Affects(long index, long term, string prefixes) =>
        written[(index, term)]
            .Any(key => key == AnyKey || prefixes.Split(',').Any(one => key.StartsWith(one, StringComparison.Ordinal)));

    private static List<string> KeysOf(Entry entry)
    {
        if (entry.Kind != EntryKind.Command)
        {
            return entry.Kind == EntryKind.Configuration ? [AnyKey] : [];
        }

        List<string> keys = [];
        foreach (ReadOnlyMemory<byte> write in new EntryParts(entry.Body))
        {
            // A withdrawn write is empty.
            keys.AddRange(write.IsEmpty ? [] : KeysOf(CommandReader.Decode(write)));
        }

        return keys;
    }

    private static IEnumerable<string> KeysOf(Command command) =>
        command switch
        {
            PutCommand put => KeysOf(put.Put),
            DeleteCommand delete => KeysOf(delete.Delete),
            TransactionCommand { Transaction: var both } => both.Success.Concat(both.Failure).SelectMany(KeysOf),
            LeaseGrantCommand or LeaseRenewCommand or LeaseExpireCommand { Ids.Count: 0 } => [],
            _ => [AnyKey],
        };

    private static IEnumerable<string> KeysOf(Operation operation) =>
        operation switch
        {
            PutOperation put => [Encoding.ASCII.GetString(put.Key.Span)],
            DeleteOperation { Range: { IsSingle: true } one } => [Encoding.ASCII.GetString(one.Start.Span)],
            RangeOperation or ConflictOperation or Loom.Core.Model.IndexOperation => [],
            _ => [AnyKey],
        };
}
