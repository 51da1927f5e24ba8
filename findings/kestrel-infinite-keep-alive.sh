#!/usr/bin/env bash
# ASP.NET Core 11.0: KeepAliveTimeout = Timeout.InfiniteTimeSpan closes idle connections after about a second.
#
# KestrelServerLimits accepts this value and turns it into TimeSpan.MaxValue. The deadline of an idle connection is the time now
# plus this, which overflows into the past. So a server that wants to keep quiet connections for ever loses all of them.
# 30 days work as expected.
#
# Needs the .NET SDK 11. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/idle.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using System.Diagnostics;
using System.Net.Sockets;

Console.WriteLine($"ASP.NET Core {typeof(WebApplication).Assembly.GetName().Version}, .NET {Environment.Version}");
double infinite = await IdleSecondsAsync(Timeout.InfiniteTimeSpan);
double month = await IdleSecondsAsync(TimeSpan.FromDays(30));
Console.WriteLine($"an idle connection was closed after: {Show(infinite)} with InfiniteTimeSpan, {Show(month)} with 30 days");
return infinite < 5 && month >= 10 ? 0 : 1;

static string Show(double seconds) => seconds >= 10 ? "never (10 s watched)" : $"{seconds:0.0} s";

static async Task<double> IdleSecondsAsync(TimeSpan keepAlive)
{
    WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
    builder.Logging.ClearProviders();
    builder.WebHost.ConfigureKestrel(kestrel =>
    {
        kestrel.ListenLocalhost(0 + Port.Free());
        kestrel.Limits.KeepAliveTimeout = keepAlive;
    });
    await using WebApplication server = builder.Build();
    server.MapGet("/", () => "hello");
    await server.StartAsync();
    using TcpClient client = new();
    await client.ConnectAsync("localhost", new Uri(server.Urls.First()).Port);
    NetworkStream stream = client.GetStream();
    await stream.WriteAsync("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
    byte[] buffer = new byte[4096];
    Stopwatch idle = Stopwatch.StartNew();
    using CancellationTokenSource patience = new(TimeSpan.FromSeconds(10));
    try
    {
        while (await stream.ReadAsync(buffer, patience.Token) > 0)
        {
            idle.Restart();
        }
    }
    catch (OperationCanceledException)
    {
        return 10;
    }

    return idle.Elapsed.TotalSeconds;
}

static class Port
{
    public static int Free()
    {
        using TcpListener probe = new(System.Net.IPAddress.Loopback, 0);
        probe.Start();
        return ((System.Net.IPEndPoint)probe.LocalEndpoint).Port;
    }
}
X
dotnet run -c Release --project "$work"
