using System.Security.Authentication;

namespace Loom.Server.Cli.Client;

/// <summary>The server's certificate does not name the host that the client dialled.</summary>
internal sealed class WrongHostException(string? message) : AuthenticationException(message);
