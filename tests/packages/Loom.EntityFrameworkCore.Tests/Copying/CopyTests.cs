using Loom.Testing;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;
using Note = Loom.EntityFrameworkCore.Tests.Copying.Notes.Note;

namespace Loom.EntityFrameworkCore.Tests.Copying;

/// <summary>Copies between SQLite and Loom.</summary>
[Category(Tier.Slow)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class CopyTests
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("loom-copy-");
    private readonly LoomTestStore test = new();

    private string File => Path.Combine(folder.FullName, "first.db");

    private string OtherFile => Path.Combine(folder.FullName, "second.db");

    [TearDown]
    public async Task CloseAsync()
    {
        await test.DisposeAsync();
        folder.Delete(recursive: true);
    }

    [Test]
    public async Task Each_kind_of_mapping_moves_into_Loom_and_back()
    {
        await using Zoo first = new(
            new DbContextOptionsBuilder().UseSqlite($"Data Source={File};Pooling=False").Options
        );
        await using Zoo loom = new(new DbContextOptionsBuilder().UseLoom(test.Store).Options);
        await using Zoo second = new(
            new DbContextOptionsBuilder().UseSqlite($"Data Source={OtherFile};Pooling=False").Options
        );
        await first.FillAsync();
        await second.Database.EnsureCreatedAsync();

        LoomCopyResult inward = await first.CopyToAsync(loom);
        LoomCopyResult outward = await loom.CopyToAsync(second);

        string[] expected = await first.DumpAsync();
        Assert.That(await loom.DumpAsync(), Is.EqualTo(expected));
        Assert.That(await second.DumpAsync(), Is.EqualTo(expected));
        Assert.That((loom.Saves, second.Saves, inward.Rows["Keepers"]), Is.EqualTo((0, 0, 2L)));
        Assert.That(inward.Warnings, Has.One.Items.And.All.Contains("Keepers.Version has its default"));
        Assert.That(outward.Warnings, Has.One.Items.And.All.Contains("Keepers.Version was not copied"));

        // The source has deleted the keeper with the id 3.
        foreach (Zoo target in (Zoo[])[loom, second])
        {
            Zoo.Keeper next = target.Add(new Zoo.Keeper { Team = new() }).Entity;
            await target.SaveChangesAsync();
            Assert.That(next.Id, Is.EqualTo(4));
        }
    }

    [Test]
    public async Task A_cancelled_copy_resumes_in_either_direction(
        [Values(LoomCopyStage.Copying, LoomCopyStage.Linking, LoomCopyStage.Comparing)] LoomCopyStage stage
    )
    {
        await using Notes first = Notes.OnSqlite(File);
        await using Notes loom = Notes.OnLoom(test.Store);
        await using Notes second = Notes.OnSqlite(OtherFile);
        await first.FillAsync(2500);
        await second.Database.EnsureCreatedAsync();
        foreach ((Notes source, Notes target) in ((Notes, Notes)[])[(first, loom), (loom, second)])
        {
            using CancellationTokenSource stop = new();
            AtEachStep cancel = new(step => (step.Stage == stage ? stop : null)?.Cancel());
            Assert.That(
                () => source.CopyToAsync(target, cancel, stop.Token),
                Throws.InstanceOf<OperationCanceledException>()
            );
            Assert.That(await target.All.CountAsync(), Is.EqualTo(stage == LoomCopyStage.Copying ? 1000 : 2500));

            List<string> steps = [];
            await source.CopyToAsync(target, new AtEachStep(step => steps.Add(step.ToString())));

            Assert.That((await target.All.CountAsync(), await target.CountIntactAsync()), Is.EqualTo((2500, 2499)));
            Assert.That(steps, Does.Contain("Copying All: 2,000 of 2,500 rows"));
        }
    }

    [TestCase("UPDATE \"All\" SET Text = 'new' WHERE Id = 2", "the values of All.Text are not the same")]
    [TestCase("UPDATE \"All\" SET Text = 'note ' || (3 - Id) WHERE Id < 3", "the values of All.Text are not the same")]
    [TestCase("DELETE FROM \"All\" WHERE Id = 1", "All has 2 rows in the source, and 3 in the target")]
    public async Task A_source_that_changes_meanwhile_is_an_error(string change, string difference)
    {
        await using Notes source = Notes.OnSqlite(File);
        await using Notes writer = Notes.OnSqlite(File);
        await using Notes target = Notes.OnLoom(test.Store);
        await source.FillAsync(3);
        AtEachStep write = new(step =>
            _ = step.Stage == LoomCopyStage.Linking ? writer.Database.ExecuteSqlRaw(change) : 0
        );

        Assert.That(await FailureOfAsync(source.CopyToAsync(target, write)), Does.Contain(difference));
        Assert.That(await FailureOfAsync(source.CopyToAsync(target)), Does.Contain("holds other data"));

        await target.Database.EnsureDeletedAsync();
        Assert.That((await source.CopyToAsync(target)).Rows["All"], Is.EqualTo(await source.All.CountAsync()));
    }

    [Test]
    public async Task A_target_with_other_data_is_refused_and_stays_as_it_is([Values(1, 2, 9)] int id)
    {
        static void Seed(ModelBuilder model) => model.Entity<Note>().HasData(new Note { Id = 1, Text = "seed" });
        await using Notes source = Notes.OnSqlite(File);
        await using Notes target = Notes.OnLoom(test.Store, Seed);
        await source.FillAsync(3);
        (await target.All.FindAsync(id) ?? target.Add(new Note { Id = id }).Entity).Text = "mine";
        await target.SaveChangesAsync();
        Revision before = await test.Store.ReadBarrierAsync();

        Assert.That(
            await FailureOfAsync(source.CopyToAsync(target)),
            Does.Match("holds other data: All .* Nothing was copied")
        );
        Assert.That(await test.Store.ReadBarrierAsync(), Is.EqualTo(before));
    }

    [Test]
    public async Task A_copy_onto_its_own_database_deletes_no_seeds()
    {
        static void Seed(ModelBuilder model) => model.Entity<Note>().HasData(new Note { Id = 1, Text = "seed" });
        await using Notes source = Notes.OnLoom(test.Store, Seed);
        await using Notes same = Notes.OnLoom(test.Store, Seed);

        await source.CopyToAsync(same);

        Assert.That((await source.All.SingleAsync()).Text, Is.EqualTo("seed"));
    }

    [Test]
    public async Task Each_table_and_column_that_stays_behind_is_named()
    {
        static void Wider(ModelBuilder model)
        {
            model.Entity<Note>().Property<string>("Search");
            model.Entity<Zoo.Ticket>();
        }

        await using Notes source = Notes.OnSqlite(File, Wider);
        await using Notes target = Notes.OnLoom(test.Store);
        await source.FillAsync(1);
        await source.Database.ExecuteSqlAsync($"CREATE TABLE Jobs (Id); ALTER TABLE \"All\" ADD Legacy");

        Assert.That(
            (await source.CopyToAsync(target)).Warnings,
            Is.EquivalentTo([
                "The column All.Search was not copied, because the target's model lacks it.",
                "The table Ticket was not copied, because the target's model lacks it, or it has no key.",
                "The table Jobs was not copied, because the source's model does not map it.",
                "The column All.Legacy was not copied, because the source's model does not map it.",
            ])
        );

        await using Notes wider = Notes.OnLoom(test.Store, Wider);
        await using Notes back = Notes.OnSqlite(OtherFile);
        await wider.Database.EnsureCreatedAsync();
        await back.Database.EnsureCreatedAsync();
        Assert.That(
            (await target.CopyToAsync(back)).Warnings,
            Is.EquivalentTo([
                "The table Ticket was not copied, because the source's model does not map it.",
                "The column All.Search was not copied, because the source's model does not map it.",
            ])
        );
    }

    [Test]
    public async Task Large_rows_are_split_into_commits_and_one_that_fits_none_is_named()
    {
        await using Notes source = Notes.OnSqlite(File);
        await using Notes target = Notes.OnLoom(test.Store);
        await source.FillAsync(8);

        // JSON takes six bytes for such a character, so the estimate of a step is too low.
        string escaped = new('\u0001', 200_000);
        await source.All.ExecuteUpdateAsync(set =>
            set.SetProperty(note => note.Text, note => note.Id == 8 ? escaped + escaped : escaped)
        );
        Assert.That(
            await FailureOfAsync(source.CopyToAsync(target)),
            Does.Match("while copying All. The rows that were copied stay .*MaxRequestBytes")
        );

        await source.All.ExecuteUpdateAsync(set => set.SetProperty(note => note.Text, escaped));
        await source.CopyToAsync(target);
        Assert.That(await target.All.CountAsync(note => note.Text == escaped), Is.EqualTo(8));
    }

    [Test]
    public async Task A_row_without_a_parent_is_not_copied_as_an_orphan()
    {
        await using Notes source = Notes.OnSqlite(File);
        await using Notes target = Notes.OnLoom(test.Store);
        await source.FillAsync(3);
        await source.Database.ExecuteSqlAsync(
            $"PRAGMA foreign_keys = OFF; UPDATE \"All\" SET NextId = 77 WHERE Id = 3"
        );

        Assert.That(await FailureOfAsync(source.CopyToAsync(target)), Does.Contain("a row without a parent"));
    }

    [Test]
    public async Task Roots_with_unique_names_do_not_collide_with_children_that_wait_for_their_link()
    {
        static void UniqueRoots(ModelBuilder model) =>
            model.Entity<Note>().HasIndex(note => note.Text).IsUnique().HasFilter("\"NextId\" IS NULL");
        await using Notes source = Notes.OnSqlite(File, UniqueRoots);
        await using Notes target = Notes.OnLoom(test.Store, UniqueRoots);
        await source.FillAsync(3);
        await source.All.ExecuteUpdateAsync(set => set.SetProperty(note => note.Text, "same"));

        await source.CopyToAsync(target);

        Assert.That(await target.All.Select(note => note.NextId).ToListAsync(), Is.EquivalentTo((int?[])[2, 3, null]));
    }

    [Test]
    public async Task A_copy_that_cannot_work_is_refused_before_it_writes()
    {
        static void Split(ModelBuilder model) =>
            model.Entity<Note>().SplitToTable("Texts", part => part.Property(note => note.Text));
        static void Cycle(ModelBuilder model)
        {
            model.Entity<Note>().HasOne<Zoo.Ticket>().WithMany().IsRequired();
            model.Entity<Zoo.Ticket>().HasOne<Note>().WithMany().IsRequired();
        }

        await using Notes loom = Notes.OnLoom(test.Store);
        await using Notes uncreated = Notes.OnSqlite(File);
        await using Notes split = Notes.OnSqlite(File, Split);
        await using Notes cycle = Notes.OnSqlite(File, Cycle);
        await using Notes otherCycle = Notes.OnSqlite(OtherFile, Cycle);
        Assert.That(
            await FailureOfAsync(loom.CopyToAsync(uncreated)),
            Does.Match("EnsureCreatedAsync.* Nothing was copied")
        );
        Assert.That(await FailureOfAsync(loom.CopyToAsync(split)), Does.Contain("map All.Text differently"));
        Assert.That(await FailureOfAsync(cycle.CopyToAsync(otherCycle)), Does.Contain("closes a cycle"));
        await loom.Database.BeginTransactionAsync();
        Assert.That(await FailureOfAsync(uncreated.CopyToAsync(loom)), Does.Contain("outside of the transaction"));
    }

    internal static async Task<string> FailureOfAsync(Task copy)
    {
        try
        {
            await copy;
        }
        catch (LoomCopyException error)
        {
            return error.Message;
        }

        throw new AssertionException("The copy has succeeded.");
    }
}
