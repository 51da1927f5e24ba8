using Loom.Store.Rules;

namespace Loom.Scenarios.Typed;

/// <summary>Random reads, queries and writes on a small map with an index. <see cref="SerialChecker"/> is their model.</summary>
internal sealed class RandomTransactions : TypedWorkload
{
    public const int Keys = 12;
    public const int Groups = 3;

    private static readonly StepKind[] Kinds =
    [
        .. Enum.GetValues<StepKind>().Where(kind => kind < StepKind.Query),
        StepKind.Get,
    ];

    private readonly LoomMap<int, Row> rows;

    public RandomTransactions(WorkloadSetup setup)
        : base(setup)
    {
        rows = new LoomMap<int, Row>(setup.Store, setup.Map);
        rows.AddIndex("group", row => row.Group);
    }

    public override Step[] Plan(Random random)
    {
        List<Step> steps = [];

        // Many change one of two keys first. So the callers of a process meet, and commit in groups (X4).
        if (random.Next(2) == 0)
        {
            int hot = random.Next(2);
            steps.Add(new Step(StepKind.Get, hot, 0, []));
            steps.Add(new Step(StepKind.Put, hot, random.Next(Groups), []));
        }

        for (int count = random.Next(2, 6); steps.Count < count; )
        {
            (StepKind kind, int key) = (random.GetItems(Kinds, 1)[0], random.Next(Keys));
            int number = kind is StepKind.Put or StepKind.Index ? random.Next(Groups) : random.Next(key + 1, Keys + 1);
            steps.Add(new Step(kind, key, number, []));
            if (kind == StepKind.Get && random.Next(2) == 0)
            {
                steps.Add(new Step(StepKind.Put, key, random.Next(Groups), []));
            }
        }

        // A seeded fault needs no random queries, and must be named by the step that it has spoiled.
        if (Setup.Seeded == Anomaly.None && random.Next(2) == 0)
        {
            steps.Insert(random.Next(steps.Count + 1), new Step(StepKind.Query, 0, random.Next(), []));
            steps.Insert(0, new Step(StepKind.QueryBefore, 0, random.Next(), []));
        }

        return [.. steps];
    }

    public override async Task<Step[]> RunBeforeAsync(Step[] plan)
    {
        if (plan[0].Kind != StepKind.QueryBefore)
        {
            return plan;
        }

        // On a member or an observer, the query then takes several steps, and writes come between them.
        ScanStep.RecordsInStep.Value = Random.Shared.Next(1, Keys);
        (string[] seen, Revision at) = await new RandomQuery(plan[0].Number).RunAloneAsync(rows);
        return [plan[0] with { Seen = seen, Revision = at.Number }, .. plan[1..]];
    }

    public override async Task<Step[]> RunAsync(LoomTransaction t, TransactionRecord plan)
    {
        List<Step> done = [];
        foreach (Step step in plan.Steps)
        {
            string[] seen = [];
            if (step.Kind == StepKind.Put)
            {
                Row row = new(step.Number, $"{plan.Id}.{done.Count}");
                if (done.Exists(earlier => earlier.Kind == StepKind.Put && earlier.Key == step.Key))
                {
                    // Loom refuses a second put of a key.
                    await t.UpdateAsync(rows, step.Key, _ => row);
                }
                else
                {
                    t.Put(rows, step.Key, row);
                }
            }
            else if (step.Kind == StepKind.Delete)
            {
                t.Delete(rows, step.Key);
            }
            else if (step.Kind == StepKind.QueryBefore)
            {
                seen = step.Seen;
            }
            else
            {
                // Both ways to read: through the transaction, and plainly.
                seen =
                    done.Count == 0 && IsLeftOpen(step, plan)
                        ? await ReadUnprotectedAsync(t, step)
                        : await ReadAsync(Random.Shared.Next(2) == 0 ? t : null, step);
            }

            done.Add(step with { Seen = seen });
            await Task.Yield();
        }

        return [.. done];
    }

    public override async Task<List<Finding>> CheckAsync(IReadOnlyList<TransactionRecord> serial, Revision end)
    {
        SerialChecker model = new(serial);
        return
        [
            .. model.Found,
            .. await CompareAsync(rows.AtRevision(end), model.Rows),
            .. await CompareAsync(rows.OrderBy(row => row.Group).AtRevision(end), model.Rows),
        ];
    }

    private bool IsLeftOpen(Step first, TransactionRecord plan) =>
        Setup.Seeded
        == (
            first.Kind != StepKind.Get ? Anomaly.Phantom
            : plan.Steps.Any(step => step.Writes && step.Key == first.Key) ? Anomaly.LostUpdate
            : Anomaly.WriteSkew
        );

    /// <summary>The seeded fault. Of a range it protects the records that it has found, and not the gaps between them.</summary>
    private async Task<string[]> ReadUnprotectedAsync(LoomTransaction t, Step step)
    {
        Task<string[]> outside;
        using (ExecutionContext.SuppressFlow())
        {
            outside = Task.Run(() => ReadAsync(null, step));
        }

        string[] seen = await outside;
        await Task.Delay(5);
        if (step.Kind is StepKind.Get or StepKind.Count)
        {
            return seen;
        }

        List<string> again = [];
        foreach (string found in seen)
        {
            again.AddRange(await ReadAsync(t, new Step(StepKind.Get, SerialChecker.KeyOf(found), 0, [])));
        }

        return [.. again];
    }

    private async Task<string[]> ReadAsync(LoomTransaction? t, Step step)
    {
        if (step.Kind == StepKind.Get)
        {
            Row? row =
                t is not null ? await t.GetAsync(rows, step.Key)
                : Setup.Store is ILoomLocalStore ? rows.Get(step.Key)
                : await rows.GetAsync(step.Key);
            return row is null ? [] : [$"{step.Key}={row.Stamp}"];
        }

        if (step.Kind == StepKind.Query)
        {
            return await new RandomQuery(step.Number).RunAsync(t?.Query(rows) ?? rows);
        }

        LoomQuery<int, Row> query =
            step.Kind == StepKind.Index
                ? rows.Where(row => row.Group == step.Number)
                : rows.Where((key, _) => key >= step.Key && key < step.Number);
        query = t?.Query(query) ?? query;
        if (step.Kind == StepKind.Count)
        {
            return [$"{await query.CountAsync()}"];
        }

        Page<LoomRecord<int, Row>> page = await (
            step.Kind == StepKind.Last ? query.Reverse().WithKeys().ToPageAsync(1) : query.WithKeys().ToPageAsync(Keys)
        );
        return [.. page.Items.Select(record => $"{record.Key}={record.Value.Stamp}")];
    }
}
