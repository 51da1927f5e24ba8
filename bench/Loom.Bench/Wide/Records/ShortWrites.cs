using Loom.Bench.Bank;
using Microsoft.EntityFrameworkCore;

namespace Loom.Bench.Wide.Records;

/// <summary>
/// The cases that write a few records. Concurrent calls leave the same records in any order, so that the sides can be
/// compared afterwards.
/// </summary>
internal sealed class ShortWrites<T>(Connections connections, Tables<T> tables, int records)
    where T : Item, new()
{
    private const int Inserts = 100;
    private const string Add = "UPDATE {table} SET amount = amount + $2 WHERE id = $1";

    /// <summary>The inserts come last, because they make the map grow.</summary>
    public Case[] Cases =>
        [
            new("put", "replaces a record without reading it")
            {
                Writes = true,
                Callers = Case.OneAndMany,
                Store = async call =>
                {
                    T item = Replacement(call);
                    await Map.PutAsync(item.Id, item);
                    return 1;
                },
                EfCore = async call =>
                    await Ef.UseAsync(db =>
                    {
                        db.Items.Update(Replacement(call));
                        return db.SaveChangesAsync();
                    }),
                Npgsql = async call => await Sql[call].ExecuteAsync(SqlTable<T>.Replace, [Replacement(call).ToRow()]),
            },
            new("update", "adds to a member of a record, atomically")
            {
                Writes = true,
                IsBasic = false,
                Callers = Case.OneAndMany,
                Store = async call => await Map.UpdateAsync(KeyOf(call), item => Posted(item!, 1)) is null ? 0 : 1,
                EfCore = async call =>
                {
                    Guid key = KeyOf(call);
                    return await Ef.UseAsync(db =>
                        db.Items.Where(x => x.Id == key)
                            .ExecuteUpdateAsync(set => set.SetProperty(x => x.Amount, x => x.Amount + 1))
                    );
                },
                Npgsql = async call =>
                    await Sql[call]
                        .ExecuteAsync(
                            Add,
                            [
                                [KeyOf(call), 1L],
                            ]
                        ),
            },
            Transfer("transfer", "any three records", default, [1, Call.MaxCallers]),
            Transfer("one-hot", "three records, of which one is among ten", new(10, 1), [Call.MaxCallers]),
            Transfer("all-hot", "three records among ten", new(10, 3), [Call.MaxCallers]),
            new("inserts", "inserts 100 records in one transaction")
            {
                Writes = true,
                Store = async call =>
                {
                    T[] items = NewItems(call);
                    await connections.Store.CommitAsync(t =>
                        Array.ForEach(items, item => t.Insert(Map, item.Id, item))
                    );
                    return items.Length;
                },
                EfCore = async call => await Ef.InsertAsync(NewItems(call)),
                Npgsql = async call =>
                    await Sql[call]
                        .ExecuteAsync(SqlTable<T>.Insert, Array.ConvertAll(NewItems(call), item => item.ToRow())),
            },
        ];

    private LoomMap<Guid, T> Map => tables.Map;

    private SqlTable<T> Sql => tables.Sql;

    private EfTable<T> Ef => tables.Ef;

    private static T Posted(T item, long amount)
    {
        item.Amount += amount;
        return item;
    }

    /// <summary>PostgreSQL gets three updates in one round trip, and Loom runs the rule in C#.</summary>
    private Case Transfer(string name, string among, Contention contention, int[] callers)
    {
        return new(name, $"moves an amount between {among}, in a transaction")
        {
            Writes = true,
            IsBasic = false,
            Callers = callers,
            Store = async call =>
            {
                Posting[] postings = PostingsOf(call);
                await connections.Store.CommitAsync(async t =>
                {
                    foreach (Posting posting in postings)
                    {
                        Guid key = Item.KeyOf(posting.AccountId);
                        t.Put(Map, key, Posted((await t.GetAsync(Map, key))!, posting.Amount));
                    }
                });
                return postings.Length;
            },
            Npgsql = async call =>
                await Sql[call]
                    .ExecuteAsync(
                        Add,
                        Array.ConvertAll(PostingsOf(call), one => (object[])[Item.KeyOf(one.AccountId), one.Amount])
                    ),
        };

        Posting[] PostingsOf(Call call) => Posting.RandomTransfer(contention, records, new Random(call.Number));
    }

    private Guid KeyOf(Call call) => Item.KeyOf(call.Below(records));

    /// <summary>All calls of a round give a record the same value, so it does not matter which of two comes last.</summary>
    private T Replacement(Call call) => Posted(Item.Create<T>(call.Below(records), records), call.Round + 1);

    private T[] NewItems(Call call) =>
        [
            .. Enumerable
                .Range(0, Inserts)
                .Select(i => Item.Create<T>(records + ((long)call.Number * Inserts) + i, records)),
        ];
}
