using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Server.Cli;
using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.TestSupport.RawTables;

namespace Loom.Server.Tests.Cli;

/// <summary><c>loom revert</c> brings rows of EF Core's tables back, and keeps their rules (rule X10).</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class RevertTableTests : WithTables
{
    [Test]
    public async Task A_delete_with_its_cascade_comes_back_and_can_be_undone()
    {
        long good = Now;
        string[] before = All();
        await SaveAsync(new DeleteOperation(new MapKeys(Orders).Records), DeleteRow(Lines, 1));
        string[] wrong = All();

        CommandRun run = await RevertAsync(0, $"{Orders} --map --rev {good} --outside revert");
        Assert.That(All(), Is.EqualTo(before));
        Assert.That((await FollowAsync(run)).Code, Is.Zero);
        Assert.That(All(), Is.EqualTo(wrong));
    }

    [Test]
    public async Task A_row_does_not_come_back_without_its_parent()
    {
        long good = Now;
        string[] before = All();
        await SaveAsync(DeleteRow(Lines, 1));
        await SaveAsync(DeleteRow(Orders, 1));

        await RequireRefusalAsync($"shop/ --prefix --rev {good} --until-rev {good + 1}", "FK_Order");
        CommandRun run = await RequireRefusalAsync($"{Lines} --map --rev {good}", "the row 1 of shop/Lines");
        Assert.That(run.Error, Does.Contain($"loom revert shop/ --prefix --rev {good}"));

        await RevertAsync(0, $"shop/ --prefix --rev {good}");
        Assert.That(All(), Is.EqualTo(before));
    }

    [Test]
    public async Task A_row_stays_while_a_later_one_refers_to_it([Values] bool byAlternateKey)
    {
        await AddNotesAsync();
        long good = Now;
        string[] before = All();
        await SaveAsync(Order(3));
        await SaveAsync(byAlternateKey ? PutRow("shop/Notes", 1, "{'Id':1,'Code':'c3'}") : Line(3, 3));

        await RequireRefusalAsync($"{Orders} --map --rev {good}", byAlternateKey ? "FK_Code" : "FK_Order");
        await RevertAsync(0, $"shop/ --prefix --rev {good}");
        Assert.That(All(), Is.EqualTo(before));
    }

    [Test]
    public async Task In_steps_no_row_comes_before_its_parent_or_without_it()
    {
        IEnumerable<int> ids = Enumerable.Range(10, 600);
        await SaveAsync([.. ids.Select(id => Order(id)), .. ids.Select(id => Line(id, id))]);
        long good = Now;
        await SaveAsync(
            new DeleteOperation(new MapKeys(Orders).Records),
            new DeleteOperation(new MapKeys(Lines).Records)
        );
        await SaveAsync(Order(5, "c10"));

        CommandRun run = await RevertAsync(4, $"shop/ --prefix --rev {good} --until-rev {good + 1} --split");
        Assert.That(run.Error, Does.Contain("2 keys are not reverted").And.Contain("a foreign key needs"));
        for (long revision = good + 2; revision <= Now; revision++)
        {
            Assert.That(IdsAt(Lines, revision), Is.SubsetOf(IdsAt(Orders, revision)), $"revision {revision}");
        }

        Assert.That(IdsAt(Lines, Now), Has.Length.EqualTo(601));
        Assert.That(await OrphanSurvey.OfAsync(Node.Store, default), Is.Empty);
    }

    [Test]
    public async Task Rows_that_refer_to_each_other_come_back_together()
    {
        const string People = "shop/People";
        await Node.Store.DefineTableAsync(
            People,
            Shape("integer", ["Id:Int64", "Boss:Int64"], new ReferenceShape("FK", ["Boss"], "People", ["Id"]))
        );
        await SaveAsync(
            PutRow(People, 1, "{'Id':1,'Boss':2}"),
            PutRow(People, 2, "{'Id':2,'Boss':1}"),
            PutRow(People, 3, "{'Id':3,'Boss':3}")
        );
        long good = Now;
        string[] before = All();
        await SaveAsync(new DeleteOperation(new MapKeys(People).Records));

        await RevertAsync(0, $"{People} --map --rev {good} --split");
        Assert.That(All(), Is.EqualTo(before));
    }

    [Test]
    public async Task A_parent_that_is_deleted_during_the_revert_keeps_its_row_away()
    {
        long good = Now;
        await SaveAsync(DeleteRow(Lines, 1));

        CommandRun run = await RevertWhileAsync($"{Lines} --map --rev {good}", DeleteRow(Orders, 1));
        Assert.That((run.Code, IdsAt(Lines, Now).Length), Is.EqualTo((4, 1)), run.Error);
    }

    [Test]
    public async Task A_reference_that_is_added_during_the_revert_is_reported()
    {
        long good = Now;
        await SaveAsync(Order(3));

        CommandRun run = await RevertWhileAsync($"{Orders} --map --rev {good}", Line(3, 3));
        Assert.That(run.Code, Is.EqualTo(4), run.Error);
        Assert.That(run.Error, Does.Contain("stop the applications").And.Contain("the row 3 of shop/Lines"));
    }

    [Test]
    public async Task An_old_row_must_have_a_column_that_is_required_now()
    {
        long good = Now;
        await SaveAsync(Line(2, 1));
        MapShape shape = MapShape.Read(await Node.Store.ShapeOfAsync(Lines))!;
        await Node.Store.DefineTableAsync(
            Lines,
            shape with
            {
                Table = shape.Table! with { Checked = ["OrderId is required"] },
            }
        );

        CommandRun run = await RequireRefusalAsync($"shop/ --prefix --rev {good}", "the required column OrderId");
        Assert.That(run.Error, Does.Contain("shop/Lines was defined after"));
    }

    [Test]
    public async Task The_rows_of_a_deleted_database_come_back_for_the_application_to_define_again()
    {
        long good = Now;
        string[] before = All();
        await Node.Store.DropShapeAsync(Orders);
        await Node.Store.DropShapeAsync(Lines);
        await Node.Store.DeleteAsync(KeyRange.Prefix("shop/"));

        await RevertAsync(0, $"shop/ --prefix --rev {good}");
        Assert.That(All(), Is.EqualTo(before.Where(one => !one.Contains("/.table=", StringComparison.Ordinal))));
    }

    [Test]
    public async Task A_table_stays_defined_if_the_revert_goes_back_to_before_it()
    {
        await RevertAsync(0, "shop/ --prefix --rev 1");
        Assert.That(
            All().Select(one => one.Split('=')[0]),
            Is.EqualTo((string[])[$"{Lines}/.table", $"{Orders}/.table"])
        );
    }

    /// <summary>Returns the ids of a table's rows. In these tests a line has the id of its order.</summary>
    private string[] IdsAt(string table, long revision) =>
        [
            .. Node
                .Store.Range(new RangeQuery(new MapKeys(table).Records) { Revision = new(revision) })
                .KeyValues.Select(row => RecordKeyText.Show(new MapKeys(table).IdOf(row.Key).Span)),
        ];

    private async Task<CommandRun> RevertAsync(int exitCode, string words)
    {
        CommandRun run = await LoomAsync($"revert {words} --yes");
        Assert.That(run.Code, Is.EqualTo(exitCode), run.Error);
        return run;
    }

    private async Task<CommandRun> RequireRefusalAsync(string words, string reason)
    {
        long before = Now;
        CommandRun run = await RevertAsync(1, words);
        Assert.That(run.Error, Does.Contain("nothing was changed").And.Contain(reason));
        Assert.That(Now, Is.EqualTo(before));
        return run;
    }

    /// <summary>Runs a revert, during whose question to the operator the application writes.</summary>
    private async Task<CommandRun> RevertWhileAsync(string words, Operation write)
    {
        StringWriter output = new();
        StringWriter error = new();
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = output,
            Error = error,
            Environment = new Dictionary<string, string> { ["LOOM_ENDPOINTS"] = Node.Endpoint },
            Ask = _ => SaveAsync(write).Wait(TimeSpan.FromMinutes(1)),
        };
        int code = await LoomCommandLine.RunAsync(
            ["--timeout", "60s", "revert", .. words.Split(' ')],
            context,
            [],
            default
        );
        return new(code, output.ToString(), error.ToString());
    }
}
