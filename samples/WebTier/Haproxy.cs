using System.Net.Sockets;
using System.Text;

namespace LoomSamples;

/// <summary>The load balancer, with free places for servers. It repeats no request, so it hides no failure.</summary>
internal sealed class Haproxy
{
    private const int Places = 12;

    private readonly Uri admin = new(Server.FreeUrl());
    private readonly Server?[] places = new Server?[Places];
    private readonly Fleet fleet;

    public Haproxy(string program, Fleet fleet)
    {
        this.fleet = fleet;
        fleet.Run(
            program,
            ["-db", "-f"],
            $"""
            global
                maxconn 200
                stats socket {admin.Authority} level admin

            listen web
                bind {new Uri(Url).Authority}
                mode http
                balance roundrobin
                retries 0
                timeout connect 30s
                timeout client 30s
                timeout server 30s
                monitor-uri /balancer
                server-template place {Places} 127.0.0.1:1 disabled
            """
        );
    }

    public string Url { get; } = Server.FreeUrl();

    /// <summary>As Kubernetes does for a pod that is ready.</summary>
    public async Task AddAsync(Server server)
    {
        int place = Array.IndexOf(places, null);
        places[place] = server;
        await CommandAsync($"set server web/place{place + 1} addr 127.0.0.1 port {new Uri(server.Url).Port}");
        await CommandAsync($"set server web/place{place + 1} state ready");
    }

    /// <summary>Returns when the last request of the server has ended.</summary>
    public async Task RemoveAsync(Server server)
    {
        int place = Array.IndexOf(places, server);
        await CommandAsync($"set server web/place{place + 1} state drain");
        await fleet.UntilAsync(
            () => $"the end of the requests of {server}",
            // The columns are the backend, the server, and twice its queue. Then come its current requests.
            async () => (await CommandAsync("show stat")).Contains($"\nweb,place{place + 1},0,0,0,")
        );
        places[place] = null;
    }

    private async Task<string> CommandAsync(string command)
    {
        using TcpClient connection = new();
        await connection.ConnectAsync(admin.Host, admin.Port);
        await connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes(command + "\n"));
        using StreamReader response = new(connection.GetStream());
        return await response.ReadToEndAsync();
    }
}
