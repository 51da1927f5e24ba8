using System.Buffers.Text;
using System.Text;
using Loom.Core.Records;
using Loom.Testing;
using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: a visitor learns nothing from a cursor, and can use it only as it is, for its own query, on any server.</summary>
[OnEachStore]
internal sealed class CursorTests
{
    [Test]
    public async Task A_cursor_shows_neither_the_key_nor_the_sort_value_nor_their_lengths()
    {
        LoomQuery<string> nicknames = BySalary(await FillAsync(SuiteStore.Open()));

        string low = (await nicknames.ToPageAsync(1)).NextCursor!;
        string high = (await nicknames.ToPageAsync(2)).NextCursor!;

        string shown = Encoding.Latin1.GetString(Base64Url.DecodeFromChars(high));
        Assert.That(shown, Does.Not.Contain("example.com").And.Not.Contain("123456"));
        Assert.That(high, Has.Length.EqualTo(low.Length));
        Assert.That((await nicknames.ToPageAsync(5, high)).Items, Is.EqualTo(["C"]));
    }

    [Test]
    public async Task A_cursor_with_any_changed_byte_is_rejected_and_so_is_one_of_the_last_release()
    {
        LoomQuery<string> nicknames = BySalary(await FillAsync(SuiteStore.Open()));
        byte[] real = Base64Url.DecodeFromChars((await nicknames.ToPageAsync(1)).NextCursor);
        byte[][] changed =
        [
            .. real.Select((one, i) => (byte[])[.. real[..i], (byte)(one ^ 1), .. real[(i + 1)..]]),
            real[..^1],
            [.. real, 0],
            [1, 2, 3, 4, 0, 1, (byte)'a', 2, 1, (byte)'9'],
        ];

        foreach (string cursor in changed.Select(bytes => Base64Url.EncodeToString(bytes)).Append("not a cursor!"))
        {
            await RejectsAsync(nicknames, cursor);
        }
    }

    [Test]
    public async Task A_cursor_fits_no_other_map_sort_or_filter()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<string, Person> people = await FillAsync(store);
        string? cursor = (await BySalary(people.Where(p => p.Team == "red")).ToPageAsync(1)).NextCursor;

        await RejectsAsync(BySalary(store.Map<string, Person>("others").Where(p => p.Team == "red")), cursor);
        await RejectsAsync(people.Where(p => p.Team == "red").OrderByDescending(p => p.Salary), cursor);
        await RejectsAsync(BySalary(people), cursor);
        await RejectsAsync(BySalary(people.Where(p => p.Team == "blue")), cursor);
        await RejectsAsync(BySalary(people.Where(p => p.Nickname == "red")), cursor);
    }

    [Test]
    public async Task A_cursor_outlives_a_change_of_a_bound_and_of_a_list()
    {
        LoomMap<string, Person> people = await FillAsync(SuiteStore.Open());
        LoomQuery<string> Feed(int least, params List<string> followed) =>
            BySalary(people.Where(p => p.Salary > least && (followed.Contains(p.Nickname) || p.Nickname == "A")));

        string? cursor = (await Feed(0, "B").ToPageAsync(1)).NextCursor;

        Assert.That((await Feed(1, "B", "C").ToPageAsync(5, cursor)).Items, Is.EqualTo(["B", "C"]));
    }

    [Test]
    public async Task Servers_that_make_their_first_cursors_at_once_can_read_those_of_each_other()
    {
        await using SuiteStore test = new();
        LoomQuery<string> here = BySalary(await FillAsync(test.Store));
        LoomQuery<string> there = BySalary(test.OpenNeighbour().Map<string, Person>("people"));

        Page<string>[] first = await Task.WhenAll(here.ToPageAsync(1), there.ToPageAsync(1));

        Assert.That((await there.ToPageAsync(1, first[0].NextCursor)).Items, Is.EqualTo(["B"]));
        Assert.That((await here.ToPageAsync(1, first[1].NextCursor)).Items, Is.EqualTo(["B"]));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_cursor_outlives_a_restart_but_not_its_secret_and_fits_no_other_cluster()
    {
        await using LoomTestCluster cluster = new();
        await using LoomTestStore other = new();
        string? cursor = (await BySalary(await FillAsync(cluster["east"])).ToPageAsync(1)).NextCursor;
        await cluster.KillAsync("east");
        LoomStore east = cluster.Restart("east");
        LoomQuery<string> nicknames = BySalary(east.Map<string, Person>("people"));

        Assert.That((await nicknames.ToPageAsync(1, cursor)).Items, Is.EqualTo(["B"]));
        await RejectsAsync(BySalary(await FillAsync(other.Store)), cursor);
        await east.DeleteAsync("loom/cursor-secret");
        await RejectsAsync(nicknames, cursor);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_user_who_may_only_read_gets_pages_and_one_with_a_part_of_the_map_gets_another_key()
    {
        await using SuiteStore test = new(new LoomOptions { PasswordCost = 4 });
        ILoomStore admin = test.OpenNeighbour();
        LoomMap<string, Person> people = await FillAsync(admin);
        await admin.Auth.AddUserAsync("root", "a long password");
        await admin.Auth.GrantRoleAsync("root", "root");
        await admin.Auth.EnableAsync();
        ILoomStore reader = await LogInAsync("reader", KeyRange.Prefix("people/r/"));
        ILoomStore partial = await LogInAsync("partial", KeyRange.Prefix("people/r/b"));

        string? cursor = (await BySalary(reader.Map<string, Person>("people")).ToPageAsync(1)).NextCursor;
        LoomQuery<string> part = BySalary(
            partial.Map<string, Person>("people").Where((key, _) => key.StartsWith("bo"))
        );
        await people.PutAsync("bo@example.com", new("D", "red", 1));

        Assert.That((await BySalary(people).ToPageAsync(1, cursor)).Items, Is.EqualTo(["B"]));
        Assert.That((await part.ToPageAsync(1, (await part.ToPageAsync(1)).NextCursor)).Items, Is.EqualTo(["B"]));
        Assert.That(await KeyOfAsync(partial), Is.Not.EqualTo(await KeyOfAsync(reader)));
        await Assert.ThatAsync(
            () => KeyOfAsync(test.Store.As(LoomIdentity.Anonymous)),
            Throws.InstanceOf<LoomException>()
        );

        static async Task<byte[]> KeyOfAsync(ILoomStore user) => await CursorKeys.OfAsync(user, "people", default);

        async Task<ILoomStore> LogInAsync(string name, KeyRange keys)
        {
            await admin.Auth.AddUserAsync(name, "another password");
            await admin.Auth.AddRoleAsync(name);
            await admin.Auth.GrantPermissionAsync(name, new(PermissionKind.Read, keys));
            await admin.Auth.GrantRoleAsync(name, name);
            AuthToken token = await admin.Auth.AuthenticateAsync(name, "another password");
            return test.Store.As(LoomIdentity.FromToken(token.Text));
        }
    }

    private static LoomQuery<string> BySalary(LoomQuery<string, Person> people) =>
        people.OrderBy(p => p.Salary).Select(p => p.Nickname);

    private static Task RejectsAsync<T>(LoomQuery<T> query, string? cursor) =>
        Assert.ThatAsync(
            () => query.ToPageAsync(1, cursor),
            Throws.ArgumentException.With.Property(nameof(ArgumentException.ParamName)).EqualTo("cursor")
        );

    private static async Task<LoomMap<string, Person>> FillAsync(ILoomStore store)
    {
        LoomMap<string, Person> people = store.Map<string, Person>("people");
        await people.PutAsync("a@example.com", new("A", "red", 9));
        await people.PutAsync("bob.the.builder@example.com", new("B", "red", 123_456));
        await people.PutAsync("c@example.com", new("C", "blue", 200_000));
        return people;
    }

    private sealed record Person(string Nickname, string Team, int Salary);
}
