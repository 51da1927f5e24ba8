using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Loom.AspNetCore.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Loom.AspNetCore.Tests.Hosting;

/// <summary>
/// Goal: a call that ends in the moment of its deadline is no error of the node, and every other error is in the log.
/// </summary>
[TestFixture]
internal sealed class CallLogTests
{
    /// <summary>
    /// Method: write to a response that is completed, as gRPC does, and log what Kestrel throws as gRPC logs it.
    /// </summary>
    [Test]
    public async Task What_Kestrel_refuses_after_a_deadline_is_not_logged()
    {
        Lines lines = new();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddProvider(lines);
        CallLog.Use(builder.Services);
        await using WebApplication application = builder.Build();
        application.Urls.Add("http://127.0.0.1:0");
        ILogger calls = application
            .Services.GetRequiredService<ILoggerFactory>()
            .CreateLogger("Grpc.AspNetCore.Server.ServerCallHandler");
        Exception? refusal = null;
        application.MapGet("/", async (HttpContext context) =>
        {
            await context.Response.CompleteAsync();
            try
            {
                context.Response.BodyWriter.GetSpan(5);
                context.Response.BodyWriter.Advance(5);
            }
            catch (InvalidOperationException exception)
            {
                refusal = exception;
                calls.LogError(exception, "late");
            }
        });
        await application.StartAsync();
        using HttpClient http = new();
        await http.GetAsync(new Uri(application.Urls.Single()));
        Assert.That(() => refusal, Is.Not.Null.After(60_000, 10));
        calls.LogError(new InvalidOperationException("a service's own"), "own");
        calls.LogError("plain");
        Assert.That(lines.Errors, Is.EqualTo((string[])["own", "plain"]));
    }

    /// <summary>
    /// Method: cancel a request of HTTP/2 or close its connection while the server reads its body, and log the error as gRPC logs it.
    /// </summary>
    [Test]
    public async Task A_request_that_the_client_abandons_is_not_logged([Values] bool closesConnection)
    {
        Lines lines = new();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddProvider(lines);
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, port => port.Protocols = HttpProtocols.Http2)
        );
        CallLog.Use(builder.Services);
        await using WebApplication application = builder.Build();
        using CancellationTokenSource cancel = new();
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        TaskCompletionSource<Exception> reset = new();
        application.MapPost("/", async (HttpContext context) =>
        {
            try
            {
                if (closesConnection)
                {
                    socket.Shutdown(SocketShutdown.Send);
                }
                else
                {
                    await cancel.CancelAsync();
                }

                while (true)
                {
                    context.Request.BodyReader.AdvanceTo((await context.Request.BodyReader.ReadAsync()).Buffer.End);
                }
            }
            catch (IOException exception)
            {
                reset.SetResult(exception);
            }
        });
        await application.StartAsync();
        using SocketsHttpHandler handler = new()
        {
            ConnectCallback = async (context, token) =>
            {
                await socket.ConnectAsync(context.DnsEndPoint, token);
                return new NetworkStream(socket);
            },
        };
        using HttpClient http = new(handler)
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        Pipe endless = new();
        await endless.Writer.WriteAsync(new byte[60_000]);
        using StreamContent body = new(endless.Reader.AsStream());
        Task call = http.PostAsync(new Uri(application.Urls.Single()), body, cancel.Token);
        Exception failure = await reset.Task.WaitAsync(TimeSpan.FromMinutes(1));
        await cancel.CancelAsync();
        if (closesConnection)
        {
            // The client may notice the closed connection or the cancellation first.
            await Assert.CatchAsync(() => call);
        }
        else
        {
            await Assert.CatchAsync<OperationCanceledException>(() => call);
        }

        ILogger calls = application
            .Services.GetRequiredService<ILoggerFactory>()
            .CreateLogger("Grpc.AspNetCore.Server.ServerCallHandler");
        calls.LogError(failure, "reset");
        calls.LogError(new IOException("a service's own"), "own");
        Assert.That(lines.Errors, Is.EqualTo((string[])["own"]));
    }

    private sealed class Lines : ILoggerProvider, ILogger
    {
        public List<string> Errors { get; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (logLevel >= LogLevel.Error)
            {
                lock (Errors)
                {
                    Errors.Add(formatter(state, exception));
                }
            }
        }

        public void Dispose() { }
    }
}
