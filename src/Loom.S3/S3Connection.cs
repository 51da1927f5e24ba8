using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.RegularExpressions;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.SecurityToken;

namespace Loom.S3;

/// <summary>
/// Calls the server with a timeout. It turns each failure into an <see cref="IOException"/> that holds no secret.
/// </summary>
internal sealed partial class S3Connection(S3Url url, IAmazonS3? given)
{
    // The client is created at first use, because the SDK may ask the network for a region and for credentials. That
    // must not delay or fail the start of a member.
    private readonly Lazy<IAmazonS3> client = new(() => Connect(url), LazyThreadSafetyMode.PublicationOnly);

    public S3Url Url => url;

    /// <summary>Sends one request, and fails if it does not end within the timeout.</summary>
    /// <param name="what">The words that complete the error message "The storage could not …".</param>
    /// <param name="call">Sends the request with the given client and token.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    public async Task<T> CallAsync<T>(
        string what,
        Func<IAmazonS3, CancellationToken, Task<T>> call,
        CancellationToken cancellationToken
    )
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(url.Timeout);
        CancellationToken token = limit.Token;
        try
        {
            IAmazonS3 s3 = given ?? await GetOwnClientAsync(token).ConfigureAwait(false);

            // The SDK ignores cancellation while it looks for credentials, so the wait observes the token itself.
            return await Task.Run(() => call(s3, token), token).WaitAsync(token).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            cancellationToken.ThrowIfCancellationRequested();
            string failed = $"The storage could not {what}";
            throw token.IsCancellationRequested
                ? new S3Exception(
                    $"{failed} within the timeout of {url.TimeoutText}. Check the server and the network, or raise timeout= in the URL.",
                    new TimeoutException()
                )
                {
                    IsTransient = true,
                }
                : Explain(failed, exception);
        }
    }

    /// <summary>
    /// Returns the SDK's client, and creates it at the first call. Its constructor may block on the network and has no
    /// asynchronous form, so it runs on a thread of its own.
    /// </summary>
    private Task<IAmazonS3> GetOwnClientAsync(CancellationToken cancellationToken) =>
        client.IsValueCreated
            ? Task.FromResult(client.Value)
            : Task
                .Factory.StartNew(
                    () => client.Value,
                    cancellationToken,
                    TaskCreationOptions.LongRunning,
                    TaskScheduler.Default
                )
                .WaitAsync(cancellationToken);

    // Roles and web identities need the token service. The SDK finds it by reflection, so a native program must keep
    // it.
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicConstructors, typeof(AmazonSecurityTokenServiceClient))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicConstructors, typeof(AmazonSecurityTokenServiceConfig))]
    private static AmazonS3Client Connect(S3Url url)
    {
        AmazonS3Config config = new()
        {
            // Many other servers refuse the SDK's newer checksums. Each part has an MD5, and each backup is read back.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            RetryMode = RequestRetryMode.Standard,
            MaxErrorRetry = 2,
        };

        // If the URL has no endpoint, the SDK reads one from AWS_ENDPOINT_URL or the profile.
        if ((url.Endpoint ?? config.ServiceURL) is { } endpoint)
        {
            config.ServiceURL = endpoint;
            config.AuthenticationRegion = url.Region
                ?? Variable("AWS_REGION")
                ?? Variable("AWS_DEFAULT_REGION")
                ?? "us-east-1";
        }
        else if (url.Region is not null)
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(url.Region);
        }

        config.ForcePathStyle = url.PathStyle ?? config.ServiceURL is not null;
        return new AmazonS3Client(config);
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>
    /// Returns an error that says what failed and what to do. It leaves out the text and the exception of the server or
    /// the source of credentials, because they may quote a secret key.
    /// </summary>
    private static IOException Explain(string failed, Exception exception) =>
        exception switch
        {
            AmazonS3Exception
            {
                StatusCode: HttpStatusCode.NotFound,
                ErrorCode: not ("NoSuchBucket" or "NoSuchUpload")
            } => new FileNotFoundException($"{failed}: there is no such object."),
            AmazonS3Exception { StatusCode: > 0 } refusal => new S3Exception(
                $"{failed}: the server responded {(int)refusal.StatusCode} {refusal.ErrorCode}. {Advice(refusal)}"
            )
            {
                IsTransient =
                    refusal.StatusCode is >= HttpStatusCode.InternalServerError or HttpStatusCode.TooManyRequests,
            },
            AmazonClientException or AmazonSecurityTokenServiceException => new S3Exception(
                $"{failed}: no usable credentials or no region were found. Set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION, or check the profile or the role."
            ),
            _ when exception.GetBaseException()
                    is var cause
                        and (IOException or HttpRequestException or SocketException or AuthenticationException) =>
                new S3Exception(
                    $"{failed}: {UserInUrl().Replace(cause.Message, "://").TrimEnd('.')}. Check the endpoint and the network."
                )
                {
                    IsTransient = cause is not AuthenticationException,
                },
            _ => new S3Exception(
                $"{failed}: {exception.GetBaseException().GetType().Name}. Check the endpoint and the credentials."
            ),
        };

    // Finds the credentials in a URL, because .NET's errors quote the URL of a proxy with its password.
    [GeneratedRegex(@"://\S*@")]
    private static partial Regex UserInUrl();

    private static string Advice(AmazonS3Exception refusal) =>
        refusal switch
        {
            { ErrorCode: "NoSuchBucket" } => "Make the bucket, or correct its name.",
            { ErrorCode: "RequestTimeTooSkewed" } => "Set the clock of this machine.",
            { ErrorCode: "AuthorizationHeaderMalformed" or "PermanentRedirect" } => "Set the region of the bucket.",
            { ErrorCode: "NoSuchUpload" } or { StatusCode: HttpStatusCode.PreconditionFailed } =>
                "Another program has changed the object or its upload.",
            { StatusCode: HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized } =>
                "Check the credentials, and their permissions for the bucket.",
            _ => "Check the server.",
        };
}
