namespace Loom.Scenarios.Typed;

/// <summary>
/// Transfers between accounts. Each pays a fee to account 0, which is so a hot record. Version 2 of the application
/// counts its bookings in a new property, which version 1 must keep without knowing it.
/// </summary>
internal sealed class Transfers(WorkloadSetup setup) : TypedWorkload(setup)
{
    private const int FeeAccount = 0;
    private const int Customers = 11;

    private readonly LoomMap<int, OldAccount> oldAccounts = new(setup.Store, setup.Map);
    private readonly LoomMap<int, Account> accounts = new(setup.Store, setup.Map);

    public override Step[] Plan(Random random)
    {
        int from = random.Next(Customers);
        int to = (from + random.Next(1, Customers)) % Customers;
        int amount = random.Next(1, 60);
        return
        [
            new(StepKind.Put, from + 1, -amount - 1, []),
            new(StepKind.Put, to + 1, amount, []),
            new(StepKind.Put, FeeAccount, 1, []),
        ];
    }

    public override async Task<Step[]> RunAsync(LoomTransaction t, TransactionRecord plan)
    {
        List<Step> done = [];
        foreach (Step step in plan.Steps)
        {
            long before = Setup.Version == 1 ? await BookAsOldAsync(t, step) : await BookAsync(t, step);
            done.Add(step with { Seen = [$"{before}"] });
        }

        return [.. done];
    }

    public override async Task<List<Finding>> CheckAsync(IReadOnlyList<TransactionRecord> serial, Revision end)
    {
        List<Finding> found = [];
        Dictionary<int, Account> model = [];
        foreach (TransactionRecord transfer in serial)
        {
            foreach (Step step in transfer.Steps)
            {
                Account old = model.GetValueOrDefault(step.Key) ?? new Account(0);
                if (step.Seen[0] != $"{old.Balance}")
                {
                    found.Add(
                        new(
                            Anomaly.LostUpdate,
                            $"{transfer.Id} saw {step.Seen[0]} in account {step.Key}, not {old.Balance}"
                        )
                    );
                }

                model[step.Key] = new Account(
                    old.Balance + step.Number,
                    old.Bookings + (transfer.Version == 1 ? 0 : 1)
                );
            }
        }

        return [.. found, .. await CompareAsync(accounts.AtRevision(end), model)];
    }

    private async Task<long> BookAsync(LoomTransaction t, Step step)
    {
        Account old = await t.GetAsync(accounts, step.Key) ?? new Account(0);
        t.Put(accounts, step.Key, new Account(old.Balance + step.Number, old.Bookings + 1));
        return old.Balance;
    }

    private async Task<long> BookAsOldAsync(LoomTransaction t, Step step)
    {
        OldAccount old = await t.GetAsync(oldAccounts, step.Key) ?? new OldAccount(0);
        if (Setup.Seeded == Anomaly.WrongState)
        {
            // This is what a store would do that drops unknown properties.
            t.Put(accounts, step.Key, new Account(old.Balance + step.Number));
        }
        else
        {
            t.Put(oldAccounts, step.Key, old with { Balance = old.Balance + step.Number });
        }

        return old.Balance;
    }

    internal sealed record OldAccount(long Balance);

    internal sealed record Account(long Balance, long Bookings = 0);
}
