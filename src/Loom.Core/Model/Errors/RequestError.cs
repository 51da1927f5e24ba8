namespace Loom.Core.Model;

/// <summary>Why a request can never work, found from the request alone.</summary>
/// <param name="Code">What is wrong.</param>
/// <param name="Message">The cause and the fix, or null to use those in the table of errors.</param>
internal readonly record struct RequestError(LoomErrorCode Code, string? Message = null);
