using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls.Admission;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Options;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// A logger factory that drops three errors which gRPC logs with a stack trace. They say nothing about the node, and
/// would only alarm its operator. gRPC's other lines are charged to the caller, who can cause them at will
/// (<see cref="AccountLines"/>).
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>When a call passes its deadline, gRPC completes the response itself. A method that ends in the same moment
/// then writes to a completed response, which Kestrel refuses. The client has been told "deadline exceeded".</item>
/// <item>A client cancels a call, and so resets its stream, while gRPC reads the request.</item>
/// <item>A client's connection ends while gRPC reads the request. Clients close theirs whenever they move to another
/// member.</item>
/// </list>
/// <para>Only the category of gRPC's call handler is filtered, and in it only exceptions of Kestrel itself. An error of
/// a service has another origin, and is still logged.</para>
/// </remarks>
internal sealed class CallLog(ILoggerFactory inner) : ILoggerFactory
{
    private const string Category = "Grpc.AspNetCore.Server.ServerCallHandler";
    private const string Kestrel = "Microsoft.AspNetCore.Server.Kestrel.Core";
    private const string Reset = "The client reset the request stream.";
    private const string Aborted = "The request stream was aborted.";

    private readonly AccountLines lines = new();

    /// <summary>
    /// Registers this logger factory in a host, so that three harmless errors of gRPC stay out of the host's log.
    /// </summary>
    public static void Use(IServiceCollection services) =>
        services.AddSingleton<ILoggerFactory>(provider => new CallLog(
            new LoggerFactory(
                provider.GetServices<ILoggerProvider>(),
                provider.GetRequiredService<IOptionsMonitor<LoggerFilterOptions>>(),
                provider.GetService<IOptions<LoggerFactoryOptions>>()
            )
        ));

    public ILogger CreateLogger(string categoryName) =>
        categoryName == Category
            ? new Calls(inner.CreateLogger(categoryName), lines)
            : inner.CreateLogger(categoryName);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose() => inner.Dispose();

    private sealed class Calls(ILogger inner, AccountLines lines) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (exception is InvalidOperationException { Source: Kestrel } or IOException { Message: Reset or Aborted })
            {
                return;
            }

            // Debug lines are not counted, because an operator has asked for them.
            if (logLevel <= LogLevel.Debug || CallTicket.CurrentAccount is not { } account)
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
            }
            else if (lines.TryTake(account, HashCode.Combine(eventId.Id, exception?.GetType())))
            {
                // A stack trace says nothing about a request that was malformed, refused or evicted.
                bool isOfCaller =
                    exception?.GetBaseException()
                    is InvalidProtocolBufferException
                        or RpcException
                        or ConnectionAbortedException;
                string reason = isOfCaller ? $" {exception!.Message}" : "";
                string text = $"{formatter(state, exception)}{reason} The caller is {account}.";
                inner.Log(logLevel, eventId, text, isOfCaller ? null : exception, static (line, _) => line);
            }
        }
    }
}
