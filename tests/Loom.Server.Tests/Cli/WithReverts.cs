using System.Text;
using Loom.TestNodes;

namespace Loom.Server.Tests.Cli;

/// <summary>A node on which a test makes a mistake, and undoes it.</summary>
internal abstract class WithReverts : WithMaps
{
    protected long Now => Node.Store.Status.Revision.Number;

    /// <summary>Runs the command that another one has printed as its undo.</summary>
    protected Task<CommandRun> FollowAsync(CommandRun run, string more = "")
    {
        Assert.That(run.Error, Does.Contain("to undo this"));
        return LoomAsync($"{run.Error.Split("to undo this: loom ")[1].Split('\n')[0]} --yes {more}".TrimEnd());
    }

    protected string[] All() =>
        [
            .. Node
                .Store.Range(KeyRange.All)
                .KeyValues.Select(pair =>
                    $"{Encoding.Latin1.GetString(pair.Key.Span)}={Encoding.UTF8.GetString(pair.Value.Span)}"
                ),
        ];

    protected async Task OpenAccountsAsync(int count) =>
        await Node.Store.CommitAsync(transaction =>
        {
            for (int account = 0; account < count; account++)
            {
                transaction.Put($"bank/{account:D4}", 100);
            }

            return Task.CompletedTask;
        });

    protected async Task TransferAsync(int from, int to, int amount) =>
        await Node.Store.CommitAsync(async transaction =>
        {
            transaction.Put($"bank/{from:D4}", await transaction.GetAsync<int>($"bank/{from:D4}") - amount);
            transaction.Put($"bank/{to:D4}", await transaction.GetAsync<int>($"bank/{to:D4}") + amount);
        });

    protected int[] Balances(long revision = 0) =>
        [
            .. Node
                .Store.Range(new RangeQuery(KeyRange.Prefix("bank/")) { Revision = new(revision) })
                .KeyValues.Select(pair => int.Parse(pair.Value.Span, provider: null)),
        ];
}
