using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>Customers register and order at three servers. The leader is killed meanwhile. Then the books must be right everywhere.</summary>
internal static class Story
{
    private const int OrdersEach = 10;
    private const int Stock = 1000;

    private static readonly string[] Names = ["ann", "bob", "cid"];

    public static async Task TellAsync(Fleet fleet)
    {
        fleet.Settings["Logging:LogLevel:Microsoft.EntityFrameworkCore"] = "Warning";
        await fleet.StartAsync();
        Check(
            await fleet.GetAsync<ProductView[]>($"{fleet.Servers[0].Url}/products") is [{ Stock: Stock }, _, _],
            "All three have called Migrate() before app.Run(), and each product exists once."
        );

        Shopper[] shoppers = await Task.WhenAll(Names.Select((name, turn) => RegisterAsync(fleet, name, turn)));
        HttpStatusCode[] rivals = await Task.WhenAll(
            shoppers.Select((shopper, turn) => shopper.OrderAsync(fleet.Servers[turn], new Item(3, 1)))
        );
        Check(
            rivals.Count(status => status == HttpStatusCode.Conflict) == 2,
            "Three customers order the last teapot at three servers at once. One gets it."
        );

        Server leader = await fleet.FindAsync("/lb/leader");
        await OrderAsync(shoppers, [.. fleet.Servers.Where(server => server != leader)], leader);
        Say($"{leader} starts again.");
        await fleet.StartAsync(leader);
        foreach (Server server in fleet.Servers)
        {
            await CheckBooksAsync(fleet, shoppers, server);
        }

        await shoppers[0].SendAsync(HttpMethod.Delete, $"{leader.Url}/account");
        Check(
            await shoppers[0].OrdersAsync(leader) is []
                && (await fleet.GetAsync<ProductView[]>($"{leader.Url}/products"))[1].Ordered == 2 * OrdersEach,
            "Ann closes her account. Her orders and their lines go with it."
        );
    }

    /// <summary>Registers at one server, and logs in at the next. The customer then uses that token at all of them.</summary>
    private static async Task<Shopper> RegisterAsync(Fleet fleet, string name, int turn)
    {
        object login = new { Email = $"{name}@example.com", Password = "Correct-horse-1" };
        await fleet.SendAsync(HttpMethod.Post, $"{fleet.Servers[turn].Url}/account/register", login);
        Server next = fleet.Servers[(turn + 1) % fleet.Servers.Count];
        (HttpStatusCode status, string body) = await fleet.SendAsync(
            HttpMethod.Post,
            $"{next.Url}/account/login",
            login
        );
        Check(status == HttpStatusCode.OK, $"{name} registers at {fleet.Servers[turn]}, and logs in at {next}.");
        return new(fleet, (string)JsonNode.Parse(body)!["accessToken"]!);
    }

    private static async Task OrderAsync(Shopper[] shoppers, Server[] others, Server victim)
    {
        Say($"Each customer orders two packs of tea and a cup, {OrdersEach} times.");
        await Task.WhenAll(
            shoppers.Select(async shopper =>
            {
                for (int number = 0; number < OrdersEach; number++)
                {
                    await shopper.OrderAsync(others[number % 2], new Item(1, 2), new Item(2, 1));
                    if (shopper == shoppers[0] && number == OrdersEach / 3)
                    {
                        victim.Kill();
                        Say($"kill -9 {victim}, the leader. The customers go on.");
                    }
                }
            })
        );
    }

    private static async Task CheckBooksAsync(Fleet fleet, Shopper[] shoppers, Server server)
    {
        OrderView[] orders = [];
        await fleet.UntilAsync(
            () => "a receipt for each order",
            async () =>
            {
                orders =
                [
                    .. (await Task.WhenAll(shoppers.Select(one => one.OrdersAsync(server)))).SelectMany(own => own),
                ];
                return orders.All(order => order.HasReceipt);
            }
        );

        int count = shoppers.Length * OrdersEach;
        ProductView[] expected =
        [
            new("Tea", Stock - (2 * count), 2 * count),
            new("Cup", Stock - count, count),
            new("Teapot", 0, 1),
        ];
        Check(
            orders.Length == count + 1
                && orders.Count(order => order is { Total: 21m, Products.Count: 2 }) == count
                && (await fleet.GetAsync<ProductView[]>($"{server.Url}/products")).SequenceEqual(expected),
            $"On {server}, each of the {orders.Length} orders exists once and has a receipt, and the stock fits them."
        );
    }

    /// <summary>A customer who has logged in.</summary>
    private sealed class Shopper(Fleet fleet, string token)
    {
        public Task<(HttpStatusCode Status, string Body)> SendAsync(
            HttpMethod method,
            string url,
            object? body = null
        ) => fleet.SendAsync(method, url, body, token);

        public async Task<HttpStatusCode> OrderAsync(Server server, params Item[] items) =>
            Accepted(await SendAsync(HttpMethod.Put, $"{server.Url}/orders/{Guid.CreateVersion7()}", items)).Status;

        public async Task<OrderView[]> OrdersAsync(Server server) =>
            JsonSerializer.Deserialize<OrderView[]>(
                Accepted(await SendAsync(HttpMethod.Get, $"{server.Url}/orders")).Body,
                JsonSerializerOptions.Web
            )!;

        private static (HttpStatusCode Status, string Body) Accepted((HttpStatusCode Status, string Body) answer) =>
            answer.Status == HttpStatusCode.Unauthorized
                ? throw new SampleFailedException("A server has refused a token that another one has issued.")
                : answer;
    }
}
