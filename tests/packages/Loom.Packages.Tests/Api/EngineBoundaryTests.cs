using System.Reflection;
using Loom.Raft;
using Loom.TestSupport;
using Microsoft.CodeAnalysis;
using NUnit.Framework;

namespace Loom.Packages.Tests.Api;

/// <summary>Loom.Raft may change in any release, so an application that uses the store must never meet its types.</summary>
[TestFixture]
internal sealed class EngineBoundaryTests
{
    private const BindingFlags Declared =
        BindingFlags.Public
        | BindingFlags.NonPublic
        | BindingFlags.Instance
        | BindingFlags.Static
        | BindingFlags.DeclaredOnly;

    private static readonly Assembly Engine = typeof(RaftNode).Assembly;

    /// <summary>Each project that lists its public API is a package, so a new one is checked without a change here.</summary>
    private static IEnumerable<string> OtherPackages =>
        Directory
            .GetDirectories(Path.Combine(TestRun.Repository, "src"))
            .Where(folder => File.Exists(Path.Combine(folder, "PublicAPI.Shipped.txt")))
            .Select(folder => Path.GetFileName(folder))
            .Where(name => name != Engine.GetName().Name);

    [TestCaseSource(nameof(OtherPackages))]
    public void No_public_signature_names_a_type_of_the_engine(string package)
    {
        Type[] types = Assembly.Load(package).GetExportedTypes();

        Assert.That(types, Is.Not.Empty);
        Assert.That(types.SelectMany(Leaks), Is.Empty);
    }

    [Test]
    public void The_search_finds_the_engine_in_each_kind_of_signature() =>
        Assert.That(
            Leaks(typeof(Leaky)),
            Is.EquivalentTo([
                "Leaky",
                "Leaky..ctor",
                "Leaky.get_Nested",
                "Leaky.Constrained",
                "Leaky.ByReference",
                "Leaky.Field",
            ])
        );

    [TestCase("Loom.Raft.RaftNodeOptions options = new();")]
    [TestCase("_ = typeof(Loom.Raft.IReplicatedStateMachine);")]
    public void The_engine_compiles_only_after_an_application_has_opted_in(string line)
    {
        Assert.That(
            Application.Compile(line).Select(one => (one.Id, one.Severity)).Distinct(),
            Is.EqualTo([("LOOMRAFT001", DiagnosticSeverity.Error)])
        );
        Assert.That(Application.Compile("#pragma warning disable LOOMRAFT001\n" + line), Is.Empty);
    }

    [Test]
    public void An_application_opens_a_cluster_with_one_using_and_no_diagnostic() =>
        Assert.That(
            Application.Compile(
                """
                using Loom;

                await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions
                {
                    Name = "east1",
                    PlacementGoal = PlacementGoal.TwoDatacenters,
                    InitialCluster = [new InitialMember("east1", "east", MemberRole.Voter, ["http://10.0.1.1:2380"])],
                });
                var added = await store.Cluster.AddMemberAsync("west1", ["http://10.0.2.1:2380"], role: MemberRole.Standby);
                await System.Threading.Tasks.Task.WhenAll(store.Cluster.RemoveMemberAsync(added.Id), store.Auth.EnableAsync());
                System.Console.WriteLine($"{store.Status.Role} {store.Status.Leader?.Name} {store.Status.Alarms.Count}");
                """
            ),
            Is.Empty
        );

    /// <summary>The compiler demands every abstract member, and lets no other assembly implement an internal one.</summary>
    [TestCase(typeof(ILoomStore))]
    [TestCase(typeof(ILoomKeys))]
    [TestCase(typeof(ILoomCluster))]
    [TestCase(typeof(ILoomMaintenance))]
    [TestCase(typeof(ILoomDiagnostics))]
    [TestCase(typeof(ILoomAuth))]
    public void Only_Loom_can_implement(Type contract) =>
        Assert.That(
            contract.GetMethods(Declared).Where(method => method is { IsAbstract: true, IsAssembly: true }),
            Is.Not.Empty
        );

    /// <summary>Properties and events are found by their accessors.</summary>
    private static IEnumerable<string> Leaks(Type type)
    {
        if (
            type.GetInterfaces()
                .Where(one => one.IsVisible)
                .Append(type.BaseType)
                .Concat(Constraints(type.GetGenericArguments()))
                .Any(NamesEngine)
        )
        {
            yield return type.Name;
        }

        foreach (MemberInfo member in type.GetMembers(Declared).Where(member => Signature(member).Any(NamesEngine)))
        {
            yield return $"{type.Name}.{member.Name}";
        }
    }

    private static IEnumerable<Type> Signature(MemberInfo member) =>
        member switch
        {
            FieldInfo field when field.IsPublic || field.IsFamily || field.IsFamilyOrAssembly => [field.FieldType],
            MethodBase { IsPublic: false, IsFamily: false, IsFamilyOrAssembly: false } => [],
            MethodInfo method =>
            [
                method.ReturnType,
                .. Parameters(method),
                .. Constraints(method.GetGenericArguments()),
            ],
            ConstructorInfo constructor => Parameters(constructor),
            _ => [],
        };

    private static IEnumerable<Type> Parameters(MethodBase method) =>
        method.GetParameters().Select(one => one.ParameterType);

    private static IEnumerable<Type> Constraints(Type[] parameters) =>
        parameters.SelectMany(one => one.GetGenericParameterConstraints());

    private static bool NamesEngine(Type? type) =>
        type is not null
        && (
            type.Assembly == Engine || NamesEngine(type.GetElementType()) || type.GenericTypeArguments.Any(NamesEngine)
        );

    internal abstract class Leaky : List<Member>
    {
        public static readonly Outcome? Field = new Outcome();

        protected Leaky(Member first) => Add(first);

        public abstract Task<IReadOnlyList<Member[]>> Nested { get; }

        internal abstract Member Hidden { get; }

        public abstract void Constrained<T>()
            where T : IReplicatedStateMachine;

        public abstract int Harmless(MemberId id);

        protected abstract void ByReference(out Outcome outcome);
    }
}
