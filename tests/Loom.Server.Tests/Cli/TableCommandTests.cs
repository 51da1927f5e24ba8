using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Etcd.Protos;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.TestSupport.RawTables;

namespace Loom.Server.Tests.Cli;

/// <summary>The commands of <c>loom</c> read the tables of EF Core, and refuse to change them (rule X10).</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class TableCommandTests : WithTables
{
    private string folder = null!;

    [SetUp]
    public void CreateFolder() => folder = Directory.CreateTempSubdirectory("loom-tables-").FullName;

    [TearDown]
    public void DeleteFolder() => Directory.Delete(folder, recursive: true);

    [Test]
    public async Task Reading_commands_show_rows()
    {
        Assert.That(await OutputAsync("list"), Does.Contain(Orders).And.Contain(Lines));
        Assert.That(KeysOf(await OutputAsync("records", Orders)), Is.EqualTo((string[])["1", "2"]));
        Assert.That(await OutputAsync("get", Orders, "2"), Does.Contain("c2"));
        Assert.That(
            KeysOf(await OutputAsync("find", Orders, "--where", "Code == \"c2\"")),
            Is.EqualTo((string[])["2"])
        );
        Assert.That(
            KeysOf(await OutputAsync("find", Lines, "--where", "OrderId == null")),
            Is.EqualTo((string[])["2"])
        );
        Assert.That(await OutputAsync("shapes", Lines), Does.Contain("OrderId"));
        Assert.That(await OutputAsync("indexes", Orders), Does.Contain("code"));
        await OutputAsync("export", Orders, Lines, "--to", folder);
    }

    [Test]
    public async Task A_key_of_any_form_is_read()
    {
        (string Form, object Key, string Json)[] keys =
        [
            (KeyForms.Decimal, 1.5m, "1.5"),
            (KeyForms.Double, 1.5, "1.5"),
            (KeyForms.Float, 1.5f, "1.5"),
            (KeyForms.Duration, TimeSpan.FromHours(1), "\"01:00:00\""),
            (KeyForms.TimeOfDay, new TimeOnly(1, 0), "\"01:00:00\""),
        ];
        foreach ((string form, object key, string json) in keys)
        {
            string table = $"odd/{form}";
            byte[] id = System.Text.Encoding.UTF8.GetBytes(KeyPart.Write(key.GetType(), key));
            await Node.Store.DefineTableAsync(table, Shape(form, [$"Id:{key.GetType().Name}"]));
            await SaveAsync(PutRow(table, 0, $"{{'Id':{json}}}") with { Key = new MapKeys(table).Record(id) });

            string shown = KeysOf(await OutputAsync("records", table)).Single();
            Assert.That(await OutputAsync("get", table, shown), Does.Contain(json), form);
            Assert.That(
                KeysOf(await OutputAsync("find", table, "--order-by", "key", "--where", $"Id == {json}")),
                Has.Length.EqualTo(1),
                form
            );
            Assert.That(
                (await MapAsync("find", table, "--where", $"key == {json}")).Error,
                Does.Contain("column"),
                form
            );
            await OutputAsync("export", table, "--to", Path.Combine(folder, form));
        }
    }

    [Test]
    public async Task Writing_commands_change_nothing()
    {
        string file = Path.Combine(folder, "orders.jsonl");
        await File.WriteAllTextAsync(
            file,
            (await OutputAsync("export", Orders)).Replace("c2", "c3", StringComparison.Ordinal)
        );
        long revision = Now;
        byte[] shape = await Node.Store.ShapeOfAsync(Orders);
        CommandRun[] runs =
        [
            await CorrectAsync(Orders, "1", "{}"),
            await MapAsync("del", Orders, "1"),
            await MapAsync("import", Orders, file, "--overwrite"),
            await LoomAsync($"put {Orders}/r/x y"),
            await LoomAsync($"del {Orders}/ --prefix"),
        ];
        foreach (CommandRun run in runs)
        {
            Assert.That(run.Code, Is.EqualTo(1), run.Error);
            Assert.That(run.Error, Does.Contain("LOOM1103").And.Contain(Orders).And.Contain("DbContext"));
        }

        await Assert.ThatAsync(
            async () => await Node.Kv.PutAsync(new PutRequest { Key = ByteString.CopyFrom(RowKey(Orders, 1)) }),
            Throws
                .InstanceOf<RpcException>()
                .With.Property("StatusCode")
                .EqualTo(StatusCode.FailedPrecondition)
                .And.Message.Contains(Orders)
        );
        Assert.That(Now, Is.EqualTo(revision));
        Assert.That(await Node.Store.ShapeOfAsync(Orders), Is.EqualTo(shape));
        Assert.That(await OutputAsync("indexes", Orders), Does.Contain("code"));

        // A copy of the rows is an ordinary map.
        await OutputAsync("import", "copy/Orders", file);
        await OutputAsync("del", "copy/Orders", "1");
    }

    [Test]
    public async Task An_operator_can_drop_an_index_that_no_model_has_any_more()
    {
        await OutputAsync("drop-index", Orders, "code");

        Assert.That(await OutputAsync("indexes", Orders), Does.Not.Contain("code"));
    }

    [Test]
    public async Task An_operator_can_give_a_table_up_but_must_confirm_it()
    {
        await SaveAsync(DeleteRow(Lines, 1), DeleteRow(Lines, 2));
        CommandRun asked = await MapAsync("drop-shape", Lines);
        Assert.That((asked.Code, asked.Error.Contains("EF Core", StringComparison.Ordinal)), Is.EqualTo((1, true)));

        await OutputAsync("drop-shape", Lines, "--yes");
        Assert.That(All(), Has.None.StartsWith(Lines));
        await Node.Store.PutAsync(Line(1, 1));
    }

    [Test]
    public async Task A_table_with_rows_keeps_the_key_by_which_its_model_can_define_it_again()
    {
        await OutputAsync("drop-shape", Lines, "--yes");

        Assert.That(All(), Has.One.StartsWith($"{Lines}/.table"));
    }

    [Test]
    public async Task An_erase_removes_the_history_of_rows()
    {
        // Only a member with files can erase.
        LoomOptions options = new() { DataDirectory = folder };
        await using LoomStore store = await LoomStore.OpenAsync(options);
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        ServeSettings settings = new() { ListenClientUrls = [url], Store = options };
        await using NodeServer server = await NodeServer.StartAsync(
            Task.FromResult<ILoomReplica>(store),
            settings,
            null
        );
        await store.DefineTableAsync(Orders, Shape("integer", ["Id:Int64", "Code:String"]));
        Revision before = (await store.SaveRowsAsync(Order(1), Order(2))).Revision;
        await store.SaveRowsAsync(DeleteRow(Orders, 2), Order(1, "other"));

        CommandRun erase = await CommandRun.OfAsync("--endpoints", url, "--timeout", "60s", "erase", "--yes");
        Assert.That(erase.Code, Is.Zero, erase.Error);
        Assert.That(
            () => store.Range(new RangeQuery(new MapKeys(Orders).Records) { Revision = before }),
            ErrorCode.IsThrown(LoomErrorCode.Compacted)
        );
    }

    [Test]
    public async Task The_doctor_finds_orphans()
    {
        await AddNotesAsync();
        await SaveAsync(
            PutRow("shop/Notes", 1, "{'Id':1,'Code':'c1'}"),
            PutRow("shop/Notes", 2, "{'Id':2,'Code':'c2'}")
        );
        Assert.That(await OrphanSurvey.OfAsync(Node.Store, default), Is.Empty);

        await SaveAsync(DeleteRow(Orders, 1));
        Assert.That(
            (await OrphanSurvey.OfAsync(Node.Store, default)).Select(one => (one.ForeignKey, one.Orphans, one.Checked)),
            Is.EqualTo(((string, long, long)[])[("FK_Order", 1, 2), ("FK_Code", 1, 2)])
        );
        await Doctor.DoctorRun.UntilAsync(run => run.Names("table-orphans"), "--endpoints", Node.Endpoint);
    }

    [Test]
    public async Task The_doctor_reads_only_the_start_of_a_large_table()
    {
        string padding = new('x', 1 << 20);
        for (int id = 10; id < 50; id++)
        {
            await SaveAsync(PutRow(Lines, id, $"{{'Id':{id},'OrderId':9,'Text':'{padding}'}}"));
        }

        OrphanReport report = (await OrphanSurvey.OfAsync(Node.Store, default)).Single();
        Assert.That((report.Orphans, report.Checked), Is.EqualTo((32, 34)));
    }
}
