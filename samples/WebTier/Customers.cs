namespace LoomSamples;

/// <summary>Each customer adds an item and reads the cart, again and again. No request is repeated.</summary>
internal sealed class Customers : IDisposable
{
    private const int Count = 4;

    private readonly HttpClient http;
    private readonly Task running;
    private volatile bool stops;
    private int requests;

    public Customers(string url)
    {
        http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(url) };
        running = Task.WhenAll(Enumerable.Range(0, Count).Select(number => ShopAsync($"/carts/customer{number}")));
    }

    /// <summary>Waits for some more requests.</summary>
    /// <exception cref="HttpRequestException">A request has failed.</exception>
    public async Task ContinueAsync(Fleet fleet)
    {
        int enough = Volatile.Read(ref requests) + 100;
        await fleet.UntilAsync("more requests", () => stops || Volatile.Read(ref requests) >= enough);
        await (stops ? running : Task.CompletedTask);
    }

    /// <summary>Returns the number of requests.</summary>
    /// <exception cref="HttpRequestException">A request has failed.</exception>
    public async Task<int> StopAsync()
    {
        stops = true;
        await running;
        return requests;
    }

    public void Dispose() => http.Dispose();

    /// <summary>The balancer sends the two requests to any two servers.</summary>
    private async Task ShopAsync(string cart)
    {
        try
        {
            for (int added = 1; !stops; added++)
            {
                using HttpResponseMessage response = await http.PostAsync(cart, null);
                response.EnsureSuccessStatusCode();
                if (await http.GetFromJsonAsync<Cart>(cart) is var found && found?.Items != added)
                {
                    throw new SampleFailedException($"{cart} holds {found}, after {added} items were added.");
                }

                Interlocked.Add(ref requests, 2);
                await Task.Delay(20);
            }
        }
        finally
        {
            stops = true;
        }
    }
}
