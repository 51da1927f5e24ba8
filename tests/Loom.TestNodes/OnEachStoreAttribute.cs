using System.Reflection;
using Loom.TestSupport;
using NUnit.Framework.Interfaces;
using NUnit.Framework.Internal;
using NUnit.Framework.Internal.Builders;

namespace Loom.TestNodes;

/// <summary>
/// Runs each test of a class once for each <see cref="StoreRole"/>, unless <see cref="NeedsAttribute"/> says otherwise.
/// The test gets its store from <see cref="SuiteStore"/>. The role is the last argument in its name, and a category.
/// </summary>
/// <remarks>All runs belong to one fixture, so they do not overlap, and the class may have static fields.</remarks>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class OnEachStoreAttribute : NUnitAttribute, IFixtureBuilder2
{
    /// <summary>
    /// Whether the tests also run on <see cref="StoreRole.ClientWithLosses"/>. That is not the default, because a
    /// session keeps only the outcome of a write, and not the values that it has read.
    /// </summary>
    public bool WithLosses { get; set; }

    /// <summary>Whether the quick tier runs the tests on a client too, and not only on the test store.</summary>
    public bool QuickOnClient { get; set; }

    /// <summary>The role and the needs of the running test.</summary>
    public static Run Current =>
        TestExecutionContext.CurrentContext.CurrentTest.Properties.Get(nameof(Run)) as Run
        ?? throw new InvalidOperationException("Put [OnEachStore] on the class, and no Need.OwnStore on the test.");

    public IEnumerable<TestSuite> BuildFrom(ITypeInfo typeInfo) => BuildFrom(typeInfo, new Methods(_ => true));

    public IEnumerable<TestSuite> BuildFrom(ITypeInfo typeInfo, IPreFilter filter)
    {
        TestSuite fixture = Build(needs => needs.HasFlag(Need.OwnStore));
        foreach (StoreRole role in Enum.GetValues<StoreRole>())
        {
            foreach (Test test in Build(needs => Serves(role, needs)).Tests.Cast<Test>())
            {
                fixture.Add(test);
                Assign(test, new Run(role, NeedsOf(typeInfo.Type, test.Method!.MethodInfo)));
            }
        }

        return [fixture];

        TestSuite Build(Func<Need, bool> takes) =>
            new NUnitTestFixtureBuilder().BuildFrom(
                typeInfo,
                new Methods(method => filter.IsMatch(typeInfo.Type, method) && takes(NeedsOf(typeInfo.Type, method)))
            );
    }

    private static Need NeedsOf(Type type, MethodInfo method) =>
        (type.GetCustomAttribute<NeedsAttribute>()?.Needs ?? Need.None)
        | (method.GetCustomAttribute<NeedsAttribute>()?.Needs ?? Need.None);

    private void Assign(Test test, Run run)
    {
        if (test.IsSuite)
        {
            foreach (Test testCase in test.Tests.Cast<Test>())
            {
                Assign(testCase, run);
            }

            return;
        }

        test.Name = WithArgument(test.Name, run.Role);
        test.FullName = WithArgument(test.FullName, run.Role);
        test.Properties.Set(nameof(Run), run);
        test.Properties.Add(PropertyNames.Category, run.Role.ToString());
        if (TierOf(run, IsSlow(test)) is { } tier)
        {
            test.Properties.Add(PropertyNames.Category, tier);
        }
    }

    private static string WithArgument(string name, StoreRole role) =>
        name.EndsWith(')') ? $"{name[..^1]},{role})" : $"{name}({role})";

    private static bool IsSlow(ITest? test) =>
        test is not null && (test.Properties[PropertyNames.Category].Contains(Tier.Slow) || IsSlow(test.Parent));

    /// <summary>Returns the tier of a run, or null if that is the test's own.</summary>
    /// <remarks>
    /// A client differs most from the test store, so it comes first. Leader, follower and observer are one class, and a
    /// follower's calls take the longer way, through the leader. So the follower stands for all three outside the full tier.
    /// A run in memory starts a cluster and a server of its own, so only the full tier has it.
    /// </remarks>
    private string? TierOf(Run run, bool isSlow) =>
        run switch
        {
            { Role: StoreRole.TestStore } => null,
            { Role: StoreRole.ClientWithLosses } => Tier.Slow,
            _ when isSlow || run.IsInMemory => Tier.Full,
            { Role: StoreRole.Client } => QuickOnClient ? null : Tier.Slow,
            { Role: StoreRole.Follower } => Tier.Slow,
            _ => Tier.Full,
        };

    private bool Serves(StoreRole role, Need needs) =>
        !needs.HasFlag(Need.OwnStore)
        && role switch
        {
            _ when needs.HasFlag(Need.TestStore) => role == StoreRole.TestStore,
            StoreRole.Observer => !needs.HasFlag(Need.Memory),
            StoreRole.Client => !needs.HasFlag(Need.Replica),
            StoreRole.ClientOfObserver => needs == Need.None,
            StoreRole.ClientWithLosses => needs == Need.None && WithLosses,
            _ => true,
        };

    /// <summary>One run of a test.</summary>
    internal sealed record Run(StoreRole Role, Need Needs)
    {
        public bool IsInMemory => Role == StoreRole.TestStore || Needs.HasFlag(Need.Memory);

        public bool IsClient => Role is StoreRole.Client or StoreRole.ClientOfObserver or StoreRole.ClientWithLosses;
    }

    private sealed class Methods(Func<MethodInfo, bool> takes) : IPreFilter
    {
        public bool IsMatch(Type type) => true;

        public bool IsMatch(Type type, MethodInfo method) => takes(method);
    }
}
