using System.Text.RegularExpressions;
using Loom.Core.Hosting;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.State;
using Loom.Store.Tracing;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Commands;

/// <summary>
/// Each switch over commands or operations names every kind and throws for any other: one that a switch forgot would
/// cost nothing, or be checked by nothing. A new kind fails here until each switch names it.
/// </summary>
internal sealed partial class EachKindTests
{
    private static readonly AuthState Ann = AuthState
        .Initial.With(new AuthUser("ann", default, false, 2, ["r"]))
        .With(new AuthRole("r", [new(PermissionKind.ReadWrite, KeyRange.All)]))
        .Enabled();

    /// <summary>Each command, and each operation in each branch of a transaction that may have it.</summary>
    private static IEnumerable<TestCaseData> Commands =>
        Kinds
            .Of(typeof(Command))
            .Select(command => new TestCaseData(command).SetArgDisplayNames(command.GetType().Name))
            .Concat(
                Kinds
                    .Of(typeof(Operation))
                    .Cast<Operation>()
                    .Select(operation =>
                        new TestCaseData(
                            new TransactionCommand(
                                new Transaction(
                                    [],
                                    [operation],
                                    operation is Loom.Core.Model.IndexOperation ? [] : [operation]
                                )
                                {
                                    MaxBytes = 1 << 20,
                                }
                            )
                        ).SetArgDisplayNames(operation.GetType().Name)
                    )
            );

    [TestCaseSource(nameof(Commands))]
    public async Task Each_switch_knows_it(object sample)
    {
        Command command = (Command)sample;
        using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        ImmediateNode node = new(machine);
        Assert.That(RequestChecks.CheckForm(command), Is.Null);
        Assert.That(RequestChecks.CheckKeys(command), Is.Null);
        Assert.That(SpaceCost.Of(command), Is.GreaterThanOrEqualTo(0));
        Assert.That(CommandTable.Of(command.Kind).Label, Is.Not.Empty);
        Assert.That(() => CommandLabel.KeyOf(command), Throws.Nothing);
        if (WriteResponseSize.MostOf(command) > 0)
        {
            Assert.That(WriteResponseSize.Weigh(command, machine.Current.View), Is.GreaterThanOrEqualTo(0));
        }

        Caller caller = new("ann", Ann.Revision);
        Assert.That(() => Authorization.Check(command with { Caller = caller }, Ann, new Leases()), Throws.Nothing);

        byte[] payload = CommandWriter.Encode(command);
        Assert.That(CommandReader.Decode(payload), Is.TypeOf(command.GetType()));
        Assert.That(RecordSpace.Of(payload), Is.GreaterThanOrEqualTo(0));
        Raft.Model.ReadLease lease = new(1, long.MaxValue, 1, 0, new(1, isCommand: true, payload, null));
        Assert.That(() => new Store.Reads.ReadScope(KeyRange.All).IndexBy(lease), Throws.Nothing);
        ProposalResult applied = await node.ProposeAsync(payload);
        Assert.That(applied.Index, Is.EqualTo(1));
    }

    /// <summary>Goal: the sample of a command is of each kind that the log may hold.</summary>
    [Test]
    public void Each_kind_in_the_log_has_a_command()
    {
        Assert.That(
            Kinds.Of(typeof(Command)).Select(command => CommandWriter.KindOf(CommandWriter.Encode((Command)command))),
            Is.EquivalentTo(Enum.GetValues<CommandKind>())
        );
        foreach (CommandKind kind in Enum.GetValues<CommandKind>())
        {
            Assert.That(() => RecordSpace.Of([0, 0, (byte)kind]), Throws.Nothing);
        }
    }

    /// <summary>Goal: a switch that is added later names all kinds as well. Method: the sources are read.</summary>
    [Test]
    public void Each_switch_ends_in_a_throw()
    {
        (string File, string Body)[] switches =
        [
            .. from project in (string[])["Loom.Core", "Loom.Jobs", "Loom.Store"]
            from file in Directory.EnumerateFiles(
                Path.Combine(TestRun.Repository, "src", project),
                "*.cs",
                SearchOption.AllDirectories
            )
            from match in Switches().Matches(File.ReadAllText(file))
            select (file, match.Groups["body"].Value),
        ];
        Assert.That(switches, Has.Length.GreaterThan(20), "the search finds them");
        Assert.That(switches.Where(one => !Ends().IsMatch(one.Body)).Select(one => one.File), Is.Empty);
    }

    /// <summary>Over a command or an operation. As all code is formatted, its braces stand in one column.</summary>
    [GeneratedRegex(
        @"\b((command|operation) switch|switch \((command|operation)\))\n(?<indent> *)\{(?<body>.*?)\n\k<indent>\}",
        RegexOptions.Singleline | RegexOptions.ExplicitCapture
    )]
    private static partial Regex Switches();

    /// <summary>What is left over throws, or goes to the codec for users and roles, which throws.</summary>
    [GeneratedRegex(@"(_ =>|default:)\s+(throw |AuthCommandCodec\.)")]
    private static partial Regex Ends();

    [Test]
    public void Each_kind_of_event_reaches_a_configuration([Values] WatchEventKind kind)
    {
        WatchEvent change = new(
            kind,
            new KeyValue("a"u8.ToArray(), default, new Revision(1), new Revision(1), 1, LeaseId.None)
        );
        Assert.That(new ConfigurationPairs(LoomConfigurationOptions.Create("", null)).Take(change), Is.Null);
    }

    private sealed class Leases : ILeaseKeys
    {
        public bool MayUse(long lease, string user, PermissionRanges ranges) => true;

        public bool MayReadKeys(long lease, PermissionRanges ranges) => true;
    }
}
