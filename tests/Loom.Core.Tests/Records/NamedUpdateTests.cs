using Loom.Core.Records;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;
using static Loom.Core.Tests.Records.UpdateInStepsTests;

namespace Loom.Core.Tests.Records;

/// <summary>Goal: an update with a name changes each record once, however often it is started and stopped.</summary>
[OnEachStore(WithLosses = true)]
internal sealed class NamedUpdateTests
{
    /// <summary>More than one step takes.</summary>
    private const int Count = 1100;

    private const string Key = "numbers/.updates/add";

    [Test]
    public async Task A_second_call_goes_on_and_a_third_does_nothing_until_the_name_is_forgotten()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> numbers = await NumbersAsync(store, Count);
        using CancellationTokenSource stop = new();

        await Assert.ThatAsync(
            () => AddAsync(numbers, new Reports(_ => stop.Cancel()), stop.Token),
            Throws.InstanceOf<OperationCanceledException>()
        );
        Assert.That(
            await StateAsync(store),
            Has.Property("Changed").EqualTo(1000).And.Property("Total").EqualTo(Count)
        );
        Assert.That(await AddAsync(numbers), Is.EqualTo(Count));
        Assert.That(await AddAsync(numbers), Is.EqualTo(Count));
        Assert.That(await ValuesAsync(numbers), Is.EqualTo(Enumerable.Range(1, Count)));

        await store.DeleteAsync(Key);
        await AddAsync(numbers);
        Assert.That(await ValuesAsync(numbers), Is.EqualTo(Enumerable.Range(2, Count)));
    }

    [Test]
    public async Task Callers_that_start_together_change_each_record_once_and_all_return_at_the_end()
    {
        await using SuiteStore test = new();
        LoomMap<int, int> numbers = await NumbersAsync(test.Store, 3000);
        LoomMap<int, int> other = test.OpenNeighbour().Map<int, int>("numbers");

        long[] totals = await Task.WhenAll(
            new[] { numbers, numbers, other }.Select(map => Task.Run(() => AddAsync(map)))
        );

        Assert.That(totals, Is.All.EqualTo(3000));
        Assert.That(await ValuesAsync(numbers), Is.EqualTo(Enumerable.Range(1, 3000)));
    }

    [Test]
    public async Task A_caller_whose_step_has_lost_leaves_the_work_to_the_other()
    {
        await using SuiteStore test = new();
        LoomMap<int, int> numbers = await NumbersAsync(test.Store, Count);
        LoomMap<int, int> other = test.OpenNeighbour().Map<int, int>("numbers");
        using CancellationTokenSource stop = new();
        int calls = 0;
        TaskCompletionSource waits = new();

        // The other caller commits the first step while this one builds it.
        Task<long> waiting = numbers.UpdateInStepsAsync(Add, "add", new Reports(_ => waits.TrySetResult()));
        await waits.Task.WaitAsync(Wait.Timeout);
        await AddAsync(other);

        Assert.That(await waiting, Is.EqualTo(Count));
        Assert.That(calls, Is.EqualTo(1000));
        Assert.That(await ValuesAsync(numbers), Is.EqualTo(Enumerable.Range(1, Count)));

        int Add(int old)
        {
            if (calls++ == 0)
            {
                Outside(async () =>
                    await ((Task)AddAsync(other, new Reports(_ => stop.Cancel()), stop.Token)).ConfigureAwait(
                        ConfigureAwaitOptions.SuppressThrowing
                    )
                );
            }

            return old + 1;
        }
    }

    [Test]
    public async Task An_error_is_stored_and_the_same_name_goes_on_with_a_corrected_function()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> numbers = await NumbersAsync(store, Count);

        await Assert.ThatAsync(
            () => numbers.UpdateInStepsAsync(old => old + 1 + (0 / (old - 1050)), name: "add"),
            Throws.TypeOf<OutcomeUnknownException>().With.Message.Contains("again with the same name")
        );
        Assert.That(
            (await StateAsync(store)).Error,
            Does.Contain(RecordKey("numbers", 1050)).And.Contain("DivideByZero")
        );

        await AddAsync(numbers);
        Assert.That(await StateAsync(store), Has.Property("IsDone").True.And.Property("Error").Null);
        Assert.That(await ValuesAsync(numbers), Is.EqualTo(Enumerable.Range(1, Count)));
    }

    [Test]
    public async Task A_name_belongs_to_one_query_of_one_map()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> numbers = await NumbersAsync(store, 4);
        LoomMap<int, int> empty = store.Map<int, int>("empty");

        // A call that has changed nothing does not bind the name.
        Assert.That(
            () => numbers.UpdateInStepsAsync(old => 1 / old, name: "add"),
            Refused(LoomErrorCode.InvalidRequest)
        );
        await numbers.Where((key, _) => key < 2).UpdateInStepsAsync(old => old + 10, name: "add");
        Assert.That(
            () => numbers.Where((key, _) => key > 1).UpdateInStepsAsync(old => old + 10, name: "add"),
            Throws.InvalidOperationException.With.Message.Contains("its own name")
        );
        await numbers.Where((key, _) => key > 1).UpdateInStepsAsync(old => old + 10, name: "add-rest");
        Assert.That(await ValuesAsync(numbers), Is.EqualTo([10, 11, 12, 13]));

        Assert.That(await AddAsync(empty), Is.Zero);
        await empty.PutAsync(1, 1);
        Assert.That(await AddAsync(empty), Is.Zero);
    }

    [Test]
    public async Task A_running_update_whose_state_is_deleted_or_overwritten_does_not_start_again(
        [Values] bool isDeleted
    )
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> numbers = await NumbersAsync(store, Count);
        Reports spoil = new(_ => Outside(() => isDeleted ? store.DeleteAsync(Key) : store.PutAsync(Key, "{}")));

        await Assert.ThatAsync(
            () => AddAsync(numbers, spoil),
            Throws.InvalidOperationException.With.Message.Contains(Key)
        );

        Assert.That(await numbers.GetAsync(0), Is.EqualTo(1));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_step_with_an_unknown_outcome_is_applied_once([Values("add", null)] string? name)
    {
        await using LoomTestCluster cluster = new();
        string follower = cluster.Datacenters.First(one => one != cluster.Leader);
        LoomMap<int, int> numbers = await NumbersAsync(cluster[follower], Count);
        cluster.CutDuringNextWrite(follower);

        Task<long> update = numbers.UpdateInStepsAsync(old => old + 1, name ?? LoomUpdate.Idempotent);
        await Wait.UntilAsync(() => cluster[cluster.Leader!].Map<int, int>("numbers").Get(0) == 1);
        await cluster.AdvanceAsync(TimeSpan.FromMinutes(1));
        cluster.Heal();
        await ((Task)update).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Assert.That(update.Exception?.InnerException, name is null ? Is.TypeOf<OutcomeUnknownException>() : Is.Null);
        Assert.That(
            await ValuesAsync(numbers),
            Is.EqualTo(Enumerable.Range(0, Count).Select(n => n < 1000 || name is not null ? n + 1 : n))
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task It_stops_when_a_restore_ends_the_store([Values("add", null)] string? name)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        LoomMap<int, int> numbers = await NumbersAsync(store, Count);
        Reports restore = new(_ => store.Replica.Machine.EndHistory("The cluster was restored"));

        await Assert.ThatAsync(
            () => numbers.UpdateInStepsAsync(old => old + 1, name ?? LoomUpdate.Idempotent, restore),
            ErrorCode.IsThrown(LoomErrorCode.NewEpoch)
        );
    }

    [Test]
    public async Task No_overload_runs_without_a_name_and_only_an_idempotent_update_runs_again()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> numbers = await NumbersAsync(store, 2);
        IEnumerable<bool> namesAreOptional =
            from method in numbers.GetType().GetMethods()
            where method.Name == nameof(numbers.UpdateInStepsAsync)
            where method.GetCustomAttributes(inherit: false).OfType<ObsoleteAttribute>().All(one => !one.IsError)
            select method.GetParameters()[1].IsOptional;

        Assert.That(namesAreOptional, Is.Not.Empty.And.All.False);
        Assert.That(() => numbers.UpdateInStepsAsync(old => old + 1, name: null!), Throws.ArgumentNullException);
        Assert.That(await numbers.UpdateInStepsAsync(_ => 7, LoomUpdate.Idempotent), Is.EqualTo(2));
        await numbers.PutAsync(0, 0);
        Assert.That(await numbers.UpdateInStepsAsync(_ => 7, LoomUpdate.Idempotent), Is.EqualTo(1));
        Assert.That((await store.RangeAsync(KeyRange.Prefix("numbers/.updates/"))).KeyValues, Is.Empty);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task One_permission_on_the_map_is_enough()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        await store.Auth.AddUserAsync("root", "a long password");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", "another password");
        await store.Auth.AddRoleAsync("team");
        await store.Auth.GrantPermissionAsync("team", new(PermissionKind.ReadWrite, KeyRange.Prefix("numbers/")));
        await store.Auth.GrantRoleAsync("ann", "team");
        await store.Auth.EnableAsync();

        LoomMap<int, int> numbers = await NumbersAsync(store.As(LoomIdentity.FromUser("ann")), 2);

        Assert.That(await AddAsync(numbers), Is.EqualTo(2));
    }

    private static Task<long> AddAsync(
        LoomMap<int, int> map,
        IProgress<long>? progress = null,
        CancellationToken token = default
    ) => map.UpdateInStepsAsync(old => old + 1, name: "add", progress, token);

    private static async Task<UpdateState> StateAsync(ILoomStore store) =>
        UpdateState.Read((await store.GetAsync<byte[]>(Key))!)!;
}
