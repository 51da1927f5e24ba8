using System.IO.Hashing;
using System.Text;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>The keys by which running servers say that they rely on an added rule (rule X11).</summary>
/// <remarks>
/// A model that lacks such a rule may be an old release, a rollback, or a later release that has removed it. The claims make
/// that distinction needless. Each is the key <c>loom/rules/DATABASE/HASH/LEASE</c>, and ends with its process.
/// </remarks>
internal static class RuleClaims
{
    public static string PrefixOf(LoomDatabase database, string table, string rule) =>
        FormattableString.Invariant(
            $"{Backlog.Prefix}rules/{database.Name}/{XxHash3.HashToUInt64(Encoding.UTF8.GetBytes($"{table}\0{rule}")):x16}/"
        );

    /// <summary>Returns the condition that no running server relies on a rule.</summary>
    public static Compare IsUnclaimed(LoomDatabase database, string table, string rule) =>
        new(KeyRange.Prefix(PrefixOf(database, table, rule)), CompareTarget.Count, CompareOperator.Equal);

    /// <summary>Returns whether the local replica knows of a server that relies on a rule.</summary>
    public static bool IsClaimed(LoomDatabase database, string table, string rule) =>
        database.Store.Range(new RangeQuery(IsUnclaimed(database, table, rule).Range) { CountOnly = true }).TotalCount
        > 0;

    /// <summary>Returns what a write throws if it breaks a rule of another model.</summary>
    public static Exception ErrorOf(LoomDatabase database, Table table, RowRule rule) =>
        IsClaimed(database, table.Name, rule.Name)
            ? RuleErrors.OfRunningServer(table, rule)
            : new LapsedRuleException(table.Name, rule.Name);
}

/// <summary>A write breaks a rule that no running server has. It can run again once the rule is removed from the shape.</summary>
internal sealed class LapsedRuleException(string table, string rule) : Exception
{
    /// <summary>Removes the rule, unless a server has claimed it meanwhile. The next model that has it checks all rows again.</summary>
    public async Task LiftAsync(LoomDatabase database, CancellationToken ct)
    {
        MapKeys map = new($"{database.Name}/{table}");
        try
        {
            RangeResult read = await database
                .Store.RangeAsync(StoredShape.Query(map.Records), ReadConsistency.Linearizable, ct)
                .ConfigureAwait(false);
            List<string> changed = [table];
            if (read.KeyValues is [var only] && MapShape.Read(only.Value.Span) is { Table: { } rules } shape)
            {
                ReferenceShape[] keys =
                [
                    .. (rules.References ?? []).Where(one => Reference.RuleOf(one.Columns, one.Parent) == rule),
                ];
                TableShape rest = rules with
                {
                    References = rules.References?.Except(keys).ToArray(),
                    Checked = rules.Checked?.Except([rule]).ToArray(),
                    Added = rules.Added?.Except([rule]).ToArray(),
                };
                Transaction replace = StoredShape.Replace(map, only.Value, (shape with { Table = rest }).Write());
                await database
                    .Store.TransactAsync(
                        new([RuleClaims.IsUnclaimed(database, table, rule)], replace.Success, []),
                        null,
                        ct
                    )
                    .ConfigureAwait(false);
                changed.AddRange(keys.Select(one => one.Parent));
            }

            await StoredTables.AnnounceAsync(database, changed, ct).ConfigureAwait(false);
        }
        catch (LoomException unknown) when (unknown.Outcome == WriteOutcome.Unknown)
        {
            throw new LoomDbException(
                LoomSqlStates.CannotConnectNow,
                $"The cluster has not removed a former rule of {table} in time. No row was changed. Try again.",
                unknown
            );
        }
    }
}
