using Loom.Core.Records;

namespace Loom.Scenarios.Typed;

#pragma warning disable CA1862 // The store evaluates these lambdas, and users write them this way.

/// <summary>A record of <see cref="SignUps"/>. Two users have the same address if and only if they have the same number.</summary>
internal sealed record User(int Number, string Address, int City)
{
    public static User Of(int number, int city) => new(number, $"User{number}@example.com", city);
}

/// <summary>
/// Users take and give up a few phone numbers without reading them first. Only a unique index keeps them apart. The two
/// versions of the application define their indexes differently, and some calls go through a map without any.
/// </summary>
/// <remarks>A run without a seeded fault needs an <see cref="IndexOperator"/>, which adds the old users.</remarks>
internal sealed class SignUps : TypedWorkload
{
    private const int Users = 16;
    private const int Numbers = 12;

    private readonly LoomMap<int, User> users;
    private readonly LoomMap<int, User> withoutIndexes;
    private readonly Func<User, LoomQuery<int, User>> findByLogin;

    public SignUps(WorkloadSetup setup)
        : base(setup)
    {
        bool unique = setup.Seeded != Anomaly.Duplicate;
        users = new(setup.Store, setup.Map);
        withoutIndexes = new(setup.Store, setup.Map);
        if (setup.Version == 1)
        {
            users.AddIndex("login", user => user.Number, unique: unique);
            findByLogin = wanted => users.Where(user => user.Number == wanted.Number);
        }
        else
        {
            users.AddIndex("login", user => user.Address.ToLowerInvariant(), unique: unique);
            findByLogin = wanted =>
                users.Where(user => user.Address.ToLowerInvariant() == wanted.Address.ToLowerInvariant());
            users.AddIndex("city", user => user.City);
        }

        // As in a host, calls then define a dropped index again, and wait for its build.
        Indexes.Declare();
    }

    /// <summary>
    /// The ids of the users who keep their numbers. They are enough for a build and a drop to take several steps, and they
    /// lie on both sides of the others.
    /// </summary>
    public static int[] OldUsers { get; } = [.. Enumerable.Range(-600, 600), .. Enumerable.Range(Users, 600)];

    public MapIndexes Indexes => ((ILoomMap)users).Indexes;

    public static User OldUser(int id, int city = 0) => User.Of(1_000_000 + id, city);

    public override Step[] Plan(Random random)
    {
        Step write = new(
            random.Next(3) == 0 ? StepKind.Delete : StepKind.Put,
            random.Next(Users),
            random.Next(Numbers),
            []
        );
        return IsVaried(random) ? [new(StepKind.Index, random.GetItems(OldUsers, 1)[0], 0, []), write] : [write];
    }

    public override async Task<Step[]> RunAsync(LoomTransaction t, TransactionRecord plan)
    {
        Step[] steps = [.. plan.Steps];
        if (steps[0] is { Kind: StepKind.Index } login)
        {
            List<int> found = await t.Query(findByLogin(OldUser(login.Key))).Select((id, _) => id).ToListAsync();
            steps[0] = login with { Seen = [.. found.Select(id => $"{id}")] };
        }

        Step write = steps[^1];
        LoomMap<int, User> map = steps.Length == 1 && IsVaried(Random.Shared) ? withoutIndexes : users;
        if (write.Kind == StepKind.Put)
        {
            t.Put(map, write.Key, UserOf(write));
        }
        else
        {
            t.Delete(map, write.Key);
        }

        return steps;
    }

    public override bool Expects(LoomException refusal) => refusal is UniqueViolationException;

    public override async Task<List<Finding>> CheckAsync(IReadOnlyList<TransactionRecord> serial, Revision end)
    {
        List<Finding> found = [];
        Dictionary<int, User> model = [];
        foreach (TransactionRecord transaction in serial)
        {
            if (transaction.Steps[0] is { Kind: StepKind.Index } login && !login.Seen.SequenceEqual([$"{login.Key}"]))
            {
                found.Add(new(Anomaly.WrongIndex, $"the login of {login.Key} found [{string.Join(' ', login.Seen)}]"));
            }

            Step step = transaction.Steps[^1];
            model.Remove(step.Key);
            if (step.Kind == StepKind.Delete)
            {
                continue;
            }

            if (model.ContainsValue(UserOf(step)))
            {
                found.Add(new(Anomaly.Duplicate, $"two users have {step.Number} at revision {transaction.Revision}"));
            }

            model[step.Key] = UserOf(step);
        }

        return [.. found, .. await CompareAsync(users.Where((id, _) => id >= 0 && id < Users).AtRevision(end), model)];
    }

    private static User UserOf(Step put) => User.Of(put.Number, city: put.Number % 3);

    /// <summary>Draws whether a call differs from the plain write, which is all that a seeded fault needs.</summary>
    private bool IsVaried(Random random) => Setup.Seeded == Anomaly.None && random.Next(4) == 0;
}
