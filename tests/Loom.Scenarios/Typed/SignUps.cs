namespace Loom.Scenarios.Typed;

/// <summary>Users take and give up a few phone numbers without reading first. Only a unique index keeps them apart.</summary>
internal sealed class SignUps : TypedWorkload
{
    private const int Users = 16;
    private const int Numbers = 12;

    private readonly LoomMap<int, int> phones;
    private readonly LoomIndex<int, int, int> byNumber;

    public SignUps(WorkloadSetup setup)
        : base(setup)
    {
        phones = new LoomMap<int, int>(setup.Store, setup.Map);
        byNumber = phones.AddIndex("number", number => number, unique: setup.Seeded != Anomaly.Duplicate);
    }

    public override Step[] Plan(Random random) =>
        [new(random.Next(3) == 0 ? StepKind.Delete : StepKind.Put, random.Next(Users), random.Next(Numbers), [])];

    public override Task<Step[]> RunAsync(LoomTransaction t, TransactionRecord plan)
    {
        Step step = plan.Steps[0];
        if (step.Kind == StepKind.Put)
        {
            t.Put(phones, step.Key, step.Number);
        }
        else
        {
            t.Delete(phones, step.Key);
        }

        return Task.FromResult(plan.Steps);
    }

    public override bool Expects(LoomException refusal) => refusal is UniqueViolationException;

    public override async Task<List<Finding>> CheckAsync(IReadOnlyList<TransactionRecord> serial, Revision end)
    {
        List<Finding> found = [];
        Dictionary<int, int> model = [];
        foreach (TransactionRecord transaction in serial)
        {
            Step step = transaction.Steps[0];
            model.Remove(step.Key);
            if (step.Kind == StepKind.Delete)
            {
                continue;
            }

            if (model.ContainsValue(step.Number))
            {
                found.Add(new(Anomaly.Duplicate, $"two users have {step.Number} at revision {transaction.Revision}"));
            }

            model[step.Key] = step.Number;
        }

        return
        [
            .. found,
            .. await CompareAsync(phones.All().AtRevision(end), model),
            .. await CompareAsync(byNumber.All().AtRevision(end), model),
        ];
    }
}
