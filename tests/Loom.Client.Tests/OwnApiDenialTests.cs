using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Client.Protos;
using Loom.Client.Protos.Admin;
using Loom.Client.Translation;
using Loom.TestNodes;

namespace Loom.Client.Tests;

/// <summary>
/// Goal: the calls of loom.v1 for users and for upkeep need the same rights as their counterparts in etcd's API. Method:
/// each method is called without a login, and by a user who is not root.
/// </summary>
internal sealed class OwnApiDenialTests
{
    private const LoomErrorCode NoLogin = LoomErrorCode.AuthenticationRequired;
    private const LoomErrorCode Denied = LoomErrorCode.PermissionDenied;

    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(bytes => bytes, bytes => bytes);
    private static readonly MethodDescriptor[] Methods = [.. Users.Descriptor.Methods, .. Upkeep.Descriptor.Methods];

    private TestServer server = null!;
    private GrpcChannel channel = null!;
    private string annsToken = "";

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        server = await new TestServer().StartAsync();
        channel = GrpcChannel.ForAddress("http://" + server.Endpoint);
        ILoomAuth auth = server.Store.Auth;
        await auth.AddUserAsync("root", "secret");
        await auth.GrantRoleAsync("root", "root");
        await auth.AddUserAsync("ann", "secret");
        await auth.AddRoleAsync("other");
        await auth.EnableAsync();
        annsToken = (await auth.AuthenticateAsync("ann", "secret")).Text;
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        channel.Dispose();
        await server.DisposeAsync();
    }

    [TestCaseSource(nameof(Calls))]
    public async Task Only_root_may_call(string method, IMessage request)
    {
        LoomErrorCode? stranger = await RefusalAsync(method, request, token: null);
        LoomErrorCode? ann = await RefusalAsync(method, request, annsToken);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(stranger, Is.EqualTo(NoLogin));
            Assert.That(ann, Is.EqualTo(Denied));
        }
    }

    [Test]
    public async Task Each_user_may_list_the_alarms()
    {
        LoomErrorCode? stranger = await RefusalAsync("ListAlarms", new ListAlarmsRequest(), token: null);
        LoomErrorCode? ann = await RefusalAsync("ListAlarms", new ListAlarmsRequest(), annsToken);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(stranger, Is.EqualTo(NoLogin));
            Assert.That(ann, Is.Null);
        }
    }

    [Test]
    public void No_method_is_forgotten() =>
        Assert.That(
            Methods.Select(method => method.Name).Except(Calls().Select(call => call[0])),
            Is.EquivalentTo(new[] { "LogIn", "ListAlarms" })
        );

    private static IEnumerable<object[]> Calls() =>
        [
            ["Status", new UsersStatusRequest()],
            ["ListUsers", new ListNamesRequest()],
            ["ListRoles", new ListNamesRequest()],
            ["GetUser", new NameRequest { Name = "root" }],
            ["GetRole", new NameRequest { Name = "other" }],
            ["Backup", new BackupRequest()],
            ["Hash", new StateHashRequest()],
            ["Disarm", new RaisedAlarm { Kind = (int)AlarmKind.NoSpace, Member = 1 }],
            ["TransferLeadership", new TransferLeadershipRequest { Member = 1 }],
            .. from action in Enum.GetValues<UsersChange.Types.Action>()
            where action != UsersChange.Types.Action.None
            select new object[] { "Change", ChangeOf(action) },
        ];

    private static UsersChange ChangeOf(UsersChange.Types.Action action) =>
        new()
        {
            Action = action,
            User = "ann",
            Role = "other",
            Password = "another",
            Permission = PermissionFormat.Encode(new Permission(PermissionKind.Read, KeyRange.All)),
        };

    /// <summary>Returns the code with which a call is refused, or null if it is served.</summary>
    private async Task<LoomErrorCode?> RefusalAsync(string name, IMessage request, string? token)
    {
        string service = Methods.Single(method => method.Name == name).Service.FullName;
        Method<byte[], byte[]> method = new(MethodType.ServerStreaming, service, name, Bytes, Bytes);
        CallOptions options = new(token is null ? null : [new("token", token)]);
        using AsyncServerStreamingCall<byte[]> call = channel
            .CreateCallInvoker()
            .AsyncServerStreamingCall(method, null, options, request.ToByteArray());
        try
        {
            await call.ResponseStream.MoveNext();
            return null;
        }
        catch (RpcException refusal)
        {
            return CallMetadata.ErrorOf(refusal)!.Code;
        }
    }
}
