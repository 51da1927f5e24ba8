using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>Kills the server that feeds PostgreSQL, and then sets all disks back. The table must end up equal to the map.</summary>
internal sealed class Story(Fleet fleet, Database database)
{
    private readonly Random random = new(52);
    private volatile Server entrance = fleet.Servers[0];
    private int writes;

    public static async Task TellAsync(Fleet fleet)
    {
        Database database = new();
        await database.StartAsync();

        // The story wants to know who feeds the table, and whether a change is applied twice.
        await database.QueryAsync(
            """
            INSERT INTO orders VALUES (-1, 'left over from an earlier life', 0, false);
            CREATE TABLE seen (n serial, server text, id bigint, total numeric);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
                'BEGIN INSERT INTO seen (server, id, total) VALUES (current_setting(''application_name''), NEW.id, NEW.total); RETURN NEW; END';
            CREATE TRIGGER note AFTER INSERT OR UPDATE OF total ON orders FOR EACH ROW EXECUTE FUNCTION note();
            """,
            _ => 0
        );
        Story story = new(fleet, database);
        await story.StartAsync(fleet.Servers);
        Say("PostgreSQL and three servers run. The table has a row that the map lacks.");
        await story.KillUnderWritesAsync();
        await story.SetDisksBackAsync();
        story.KillAll();
        await new SwapStory(fleet, database).TellAsync();
    }

    private async Task KillUnderWritesAsync()
    {
        using CancellationTokenSource enough = new();
        Task writing = WriteAsync(() => !enough.IsCancellationRequested);
        for (int kills = 0; kills < 3; kills++)
        {
            Server feeder = await FindFeederAsync();
            entrance = fleet.Servers.First(server => server != feeder);
            int before = Volatile.Read(ref writes);
            await fleet.UntilAsync("writes through another server", () => Volatile.Read(ref writes) > before + 20);
            feeder.Kill();
            Say($"kill -9 {feeder}, which feeds the table, after {writes} writes. It starts again.");
            await StartAsync([feeder]);
        }

        await FindFeederAsync();
        await enough.CancelAsync();
        await writing;
        Check(await CompareAsync(), $"After {writes} writes, the table equals the map.");

        // Each put has a total of its own. A request that was sent again may have been put twice.
        List<decimal> totals = await database.QueryAsync("SELECT total FROM seen", row => row.GetDecimal(0));
        Check(totals.Count - totals.Distinct().Count() <= fleet.Repeats, "No change was applied twice.");
    }

    private async Task SetDisksBackAsync()
    {
        KillAll();
        string[] disks = [.. fleet.Servers.Select(fleet.DirectoryOf)];
        Array.ForEach(disks, disk => Copy(disk, disk + ".old"));
        await StartAsync(fleet.Servers);
        int until = writes + 100;
        await WriteAsync(() => writes < until);
        await CompareAsync();

        KillAll();
        foreach (string disk in disks)
        {
            Directory.Delete(disk, recursive: true);
            Directory.Move(disk + ".old", disk);
        }

        Say("All servers go back to older copies of their disks. The table has 100 writes that they have forgotten.");
        await StartAsync(fleet.Servers);
        Check(await CompareAsync(), "The subscription has noticed that, and the table equals the map again.");
    }

    /// <summary>Waits for ten more rows, and returns the server that has written the last one.</summary>
    private async Task<Server> FindFeederAsync()
    {
        Task<List<string>> ReadAsync() =>
            database.QueryAsync("SELECT server FROM seen ORDER BY n", row => row.GetString(0));
        List<string> seen = await ReadAsync();
        int before = seen.Count;
        await fleet.UntilAsync(() => "rows in the table", async () => (seen = await ReadAsync()).Count > before + 10);
        return fleet.Servers.Single(server => server.Name == seen[^1]);
    }

    private async Task WriteAsync(Func<bool> goesOn)
    {
        while (goesOn())
        {
            string url = $"{entrance.Url}/orders/{random.Next(300)}";
            await (
                random.Next(5) == 0
                    ? fleet.SendAsync(HttpMethod.Delete, url)
                    : fleet.PutAsync(url, new Order($"customer {random.Next(10)}", writes + 0.5m))
            );
            Interlocked.Increment(ref writes);
            await Task.Delay(5);
        }
    }

    /// <summary>Waits until the table has the very records of the map.</summary>
    private async Task<bool> CompareAsync()
    {
        Dictionary<long, Order> map = await fleet.GetAsync<Dictionary<long, Order>>($"{entrance.Url}/orders");
        HashSet<KeyValuePair<long, Order>> differing = [];
        await fleet.UntilAsync(
            () => $"the table, in which {differing.Count} rows differ from the map",
            async () =>
            {
                differing = [.. map];
                differing.SymmetricExceptWith(
                    await database.QueryAsync("SELECT id, customer, total FROM orders", row =>
                        KeyValuePair.Create(row.GetInt64(0), new Order(row.GetString(1), row.GetDecimal(2)))
                    )
                );
                return differing.Count == 0;
            }
        );
        return map.Count > 0;
    }

    private Task StartAsync(IEnumerable<Server> servers) =>
        Task.WhenAll(
            servers.Select(server =>
            {
                fleet.Settings["ConnectionStrings:Reports"] = $"{database.ConnectionString};Application Name={server}";
                return fleet.StartAsync(server);
            })
        );

    private void KillAll()
    {
        foreach (Server server in fleet.Servers)
        {
            server.Kill();
        }
    }

    private static void Copy(string from, string to)
    {
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }
}
