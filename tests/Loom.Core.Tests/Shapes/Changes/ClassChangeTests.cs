using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes.Changes;

/// <summary>
/// Each safe change of a class costs at most one line (rule X8). The classes are source text. If Loom refuses one, the test edits
/// it exactly as the error says, and compiles it again.
/// </summary>
/// <remarks>The analyzer does not run here, so these are also the classes of a project without a reference to Loom.</remarks>
[OnEachStore]
[Needs(Need.Memory)]
[Category(Tier.Full)]
internal sealed class ClassChangeTests
{
    /// <summary>A context cannot read the other forms, whatever changes (ContextLimits).</summary>
    private static readonly ClassForm[] FormsOfContext =
    [
        ClassForm.PositionalRecord,
        ClassForm.RecordWithInit,
        ClassForm.PublicSetters,
        ClassForm.PrimaryConstructor,
        ClassForm.RequiredMembers,
        ClassForm.Struct,
        ClassForm.ReadonlyStruct,
        ClassForm.JsonConstructor,
    ];

    [Test]
    [Needs(Need.TestStore)]
    public Task Each_change_needs_at_most_one_line([Values] ClassForm form) =>
        DeployAsync(ClassChanges.All.Select(change => new Deployment(change, form)), hasContext: false);

    [TestCaseSource(nameof(FormsOfContext))]
    [Needs(Need.TestStore)]
    public Task Each_change_needs_at_most_one_line_with_a_context(ClassForm form) =>
        DeployAsync(
            ClassChanges
                .All.Where(change => ContextHasDefaults(change, form))
                .Select(change => new Deployment(change, form)),
            hasContext: true
        );

    /// <summary>The form of a class means nothing to a store, so here the changes take the forms in turn.</summary>
    [Test]
    public Task Each_change_works_on_each_kind_of_store()
    {
        ClassForm[] forms = Enum.GetValues<ClassForm>();
        return DeployAsync(
            ClassChanges.All.Select((change, i) => new Deployment(change, forms[i % forms.Length])),
            hasContext: false
        );
    }

    [TestCase(ClassForm.PrivateSettersAndNoParameterlessConstructor, false)]
    [TestCase(ClassForm.ParametersWithOtherNames, true)]
    [Needs(Need.TestStore)]
    public async Task A_default_that_neither_a_read_nor_the_analyzer_sees_is_refused(ClassForm form, bool usesLoom)
    {
        string types = usesLoom ? "public record Service#(ILoomStore Store);" : "";
        SourceRelease old = new(form, Column.None with { Types = types });
        SourceRelease next = new(form, new("bool", "true", "false") { Name = "IsActive", Default = "true" });
        Compiler.Compile([old, next], hasContext: false);
        ILoomStore store = SuiteStore.Open();
        await Server.Start(store, "m", old).PutAsync(1, "Ann", Sample.First);

        string message = await RefusalAsync(store, next);
        Assert.That(message, Does.Contain("Loom cannot know its default"));

        next.Follow(message);
        Compiler.Compile([next], hasContext: false);
        await Server.Start(store, "m", next).ExpectAsync(1, "Ann", Sample.First);
    }

    [Test]
    [Needs(Need.TestStore)]
    public async Task An_enum_that_was_an_integer_must_keep_its_numbers_and_its_attribute()
    {
        SourceRelease old = new(ClassForm.PositionalRecord, new("int", "1", "2"));
        SourceRelease next = WithEnum("Low, High");
        SourceRelease reordered = WithEnum("High, Low");
        SourceRelease tidied = WithEnum("Low, High");
        Compiler.Compile([old, next, reordered, tidied], hasContext: false);
        ILoomStore store = SuiteStore.Open();
        await Server.Start(store, "m", old).PutAsync(1, "Ann", Sample.First);
        next.Follow(await RefusalAsync(store, next));
        reordered.Follow(await RefusalAsync(store, reordered));
        Compiler.Compile([next, reordered], hasContext: false);
        await Server.Start(store, "m", next).PutAsync(2, "Bob", Sample.First);

        Assert.That(await RefusalAsync(store, reordered), Does.Contain("Write `High = 1` in the enum"));
        tidied.Follow(await RefusalAsync(store, tidied));
        Compiler.Compile([tidied], hasContext: false);
        await Server.Start(store, "m", tidied).ExpectAsync(2, "Bob", Sample.First);

        static SourceRelease WithEnum(string names) =>
            new(
                ClassForm.PositionalRecord,
                new("Rank#", "Rank#.High", "Rank#.Low") { Types = $"public enum Rank# {{ {names} }}" }
            );
    }

    private static async Task<string> RefusalAsync(ILoomStore store, SourceRelease release) =>
        (await Assert.ThrowsAsync<LoomException>(() => Server.Start(store, "m", release).GetAsync(1)))!.Message;

    /// <summary>
    /// A context runs no initializer of a struct. So a list that is dropped has never had a default, and a readonly struct can have
    /// no default that is not a constant of C#. Loom refuses both.
    /// </summary>
    private static bool ContextHasDefaults(ClassChange change, ClassForm form) =>
        form switch
        {
            ClassForm.Struct => !change.Old.NeedsInitializer,
            ClassForm.ReadonlyStruct => !change.Old.NeedsInitializer && !change.New.NeedsInitializer,
            _ => true,
        };

    private static async Task DeployAsync(IEnumerable<Deployment> deployments, bool hasContext)
    {
        Deployment[] all = [.. deployments];
        List<string> failures = [];

        // This ends, because a release may be edited only once (HasUsedItsEdit). A further refusal is a failure.
        for (List<Deployment> open = [.. all]; open.Count > 0; )
        {
            Compiler.Compile([.. open.SelectMany(one => one.Releases)], hasContext);
            open = await TryEachAsync(open, failures);
        }

        Assert.That(failures, Is.Empty, string.Join("\n\n", failures));
        await TestContext.Out.WriteLineAsync(
            $"Of {all.Length} changes, {all.Count(one => one.HasNeededAnEdit)} need an edit of one line, and the others none."
        );
    }

    /// <summary>Returns the deployments whose source was edited, and notes each one that has failed.</summary>
    private static async Task<List<Deployment>> TryEachAsync(List<Deployment> deployments, List<string> failures)
    {
        List<Deployment> edited = [];
        await using SuiteStore test = new();
        foreach (Deployment deployment in deployments)
        {
            try
            {
                if (!await deployment.TryAsync(() => test.StartProcess().Store))
                {
                    edited.Add(deployment);
                }
            }
            catch (Exception failure)
            {
                failures.Add($"{deployment}:\n  {failure.GetType().Name}: {failure.Message}");
            }
        }

        return edited;
    }
}
