using System.Security.Claims;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Identity;
using Microsoft.AspNetCore.Identity.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Libraries;

/// <summary>Goal: ASP.NET Core Identity works through its own EF Core stores, unchanged.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class IdentityTests : IAsyncDisposable
{
    private const string Password = "Correct-horse-1";

    private readonly LibraryHost<Accounts> host = new(services =>
    {
        services.AddDataProtection().UseEphemeralDataProtectionProvider();
        services.Configure<PasswordHasherOptions>(options => options.IterationCount = 1);
        services
            .AddIdentityCore<IdentityUser>(options =>
            {
                options.Stores.SchemaVersion = IdentitySchemaVersions.Version3;
                options.User.RequireUniqueEmail = true;
                options.Lockout.MaxFailedAccessAttempts = 3;
            })
            .AddRoles<IdentityRole>()
            .AddEntityFrameworkStores<Accounts>()
            .AddDefaultTokenProviders();
    });

    private UserManager<IdentityUser> Users => host.Fresh<UserManager<IdentityUser>>();

    private RoleManager<IdentityRole> Roles => host.Fresh<RoleManager<IdentityRole>>();

    private Accounts Db => host.Fresh<Accounts>();

    public ValueTask DisposeAsync() => host.DisposeAsync();

    [Test]
    public async Task A_user_is_found_by_id_name_and_email_and_has_a_password()
    {
        IdentityUser ann = await CreateAsync("Ann");
        await CreateAsync("Bob");

        Assert.That((await Users.FindByIdAsync(ann.Id))?.UserName, Is.EqualTo("Ann"));
        Assert.That((await Users.FindByNameAsync("aNN"))?.Id, Is.EqualTo(ann.Id));
        Assert.That((await Users.FindByEmailAsync("ANN@example.com"))?.Id, Is.EqualTo(ann.Id));
        Assert.That(await Users.FindByNameAsync("An"), Is.Null);
        Assert.That(await AsAsync("Ann", (users, user) => users.CheckPasswordAsync(user, Password)), Is.True);
        Assert.That(await AsAsync("Ann", (users, user) => users.CheckPasswordAsync(user, "wrong")), Is.False);
        Assert.That(
            string.Join(' ', Users.Users.OrderByDescending(user => user.UserName).Select(user => user.UserName)),
            Is.EqualTo("Bob Ann")
        );
    }

    [Test]
    public async Task A_name_an_email_and_a_role_cannot_be_taken_twice()
    {
        await CreateAsync("Ann");
        Succeeds(await Roles.CreateAsync(new("admin")));

        Fails(await Users.CreateAsync(new("ANN") { Email = "other@example.com" }), "DuplicateUserName");
        Fails(await Users.CreateAsync(new("Bob") { Email = "ann@example.com" }), "DuplicateEmail");
        Fails(await Roles.CreateAsync(new("Admin")), "DuplicateRoleName");
    }

    [Test]
    public async Task The_unique_index_refuses_a_name_that_has_passed_the_validator()
    {
        await CreateAsync("Ann");
        UserManager<IdentityUser> late = Users;
        late.UserValidators.Clear();

        DbUpdateException? error = await Assert.CatchAsync<DbUpdateException>(() => late.CreateAsync(new("ann")));

        LoomDbException cause = (LoomDbException)error!.InnerException!;
        Assert.That((cause.SqlState, cause.ConstraintName), Is.EqualTo(("23505", "UserNameIndex")));
    }

    [Test]
    public async Task Of_many_who_register_one_name_at_once_one_succeeds()
    {
        bool[] created = await Task.WhenAll(Enumerable.Range(0, 12).Select(i => Task.Run(() => TryAsync(i))));

        Assert.That(created.Count(one => one), Is.EqualTo(1));
        Assert.That(await Db.Users.CountAsync(), Is.EqualTo(1));

        async Task<bool> TryAsync(int number)
        {
            try
            {
                return (await Users.CreateAsync(new("Zoe") { Email = $"zoe{number}@example.com" })).Succeeded;
            }
            catch (DbUpdateException error) when (error.InnerException is LoomDbException { SqlState: "23505" })
            {
                return false;
            }
        }
    }

    [Test]
    public async Task A_renamed_user_frees_the_old_name()
    {
        IdentityUser first = await CreateAsync("Ann");
        await ChangeAsync("Ann", (users, user) => users.SetUserNameAsync(user, "Anna"));

        Succeeds(await Users.CreateAsync(new("Ann") { Email = "second@example.com" }));

        Assert.That((await Users.FindByNameAsync("Anna"))?.Id, Is.EqualTo(first.Id));
    }

    [Test]
    public async Task Users_join_and_leave_roles()
    {
        await CreateAsync("Ann");
        await CreateAsync("Bob");
        Succeeds(await Roles.CreateAsync(new("admin")));
        Succeeds(await Roles.CreateAsync(new("staff")));

        await ChangeAsync("Ann", (users, user) => users.AddToRolesAsync(user, ["admin", "staff"]));
        await ChangeAsync("Bob", (users, user) => users.AddToRoleAsync(user, "staff"));
        Assert.That(await Users.GetUsersInRoleAsync("staff"), Has.Count.EqualTo(2));
        Fails(await AsAsync("Bob", (users, user) => users.AddToRoleAsync(user, "staff")), "UserAlreadyInRole");
        await ChangeAsync("Ann", (users, user) => users.RemoveFromRoleAsync(user, "staff"));

        Assert.That((await AsAsync("Ann", (users, user) => users.GetRolesAsync(user))).Single(), Is.EqualTo("admin"));
        Assert.That(await AsAsync("Bob", (users, user) => users.IsInRoleAsync(user, "admin")), Is.False);
        Assert.That((await Users.GetUsersInRoleAsync("staff")).Single().UserName, Is.EqualTo("Bob"));
    }

    [Test]
    public async Task A_principal_has_the_claims_of_its_user_and_of_its_roles()
    {
        IdentityUser ann = await CreateWithEverythingAsync("Ann");
        await ChangeAsync("Ann", (users, user) => users.AddClaimsAsync(user, [new("team", "blue"), new("desk", "7")]));
        await ChangeAsync("Ann", (users, user) => users.ReplaceClaimAsync(user, new("desk", "7"), new("desk", "8")));
        await ChangeAsync("Ann", (users, user) => users.RemoveClaimAsync(user, new("team", "red")));

        ClaimsPrincipal principal = await host.Fresh<IUserClaimsPrincipalFactory<IdentityUser>>().CreateAsync(ann);

        Assert.That(principal.IsInRole("staff") && principal.HasClaim("may", "read"), Is.True);
        Assert.That(principal.FindAll("team").Single().Value, Is.EqualTo("blue"));
        Assert.That(principal.FindAll("desk").Single().Value, Is.EqualTo("8"));
        Assert.That((await Users.GetUsersForClaimAsync(new("desk", "8"))).Single().Id, Is.EqualTo(ann.Id));
        Assert.That(await Users.GetUsersForClaimAsync(new("desk", "7")), Is.Empty);
    }

    [Test]
    public async Task An_external_login_belongs_to_one_user_until_it_is_removed()
    {
        IdentityUser ann = await CreateAsync("Ann");
        await CreateAsync("Bob");
        UserLoginInfo login = new("https://id.example.com/", "a/b|c ü", "Example");

        await ChangeAsync("Ann", (users, user) => users.AddLoginAsync(user, login));
        Fails(await AsAsync("Bob", (users, user) => users.AddLoginAsync(user, login)), "LoginAlreadyAssociated");
        Assert.That((await Users.FindByLoginAsync(login.LoginProvider, login.ProviderKey))?.Id, Is.EqualTo(ann.Id));
        Assert.That((await Users.GetLoginsAsync(ann)).Single().ProviderKey, Is.EqualTo(login.ProviderKey));
        await ChangeAsync("Ann", (users, user) => users.RemoveLoginAsync(user, login.LoginProvider, login.ProviderKey));

        Assert.That(await Users.FindByLoginAsync(login.LoginProvider, login.ProviderKey), Is.Null);
    }

    [Test]
    public async Task A_token_is_set_replaced_and_removed()
    {
        IdentityUser ann = await CreateAsync("Ann");

        await ChangeAsync("Ann", (users, user) => users.SetAuthenticationTokenAsync(user, "site", "access", "one"));
        await ChangeAsync("Ann", (users, user) => users.SetAuthenticationTokenAsync(user, "site", "access", "two"));
        Assert.That(await Users.GetAuthenticationTokenAsync(ann, "site", "access"), Is.EqualTo("two"));
        await ChangeAsync("Ann", (users, user) => users.RemoveAuthenticationTokenAsync(user, "site", "access"));

        Assert.That(await Users.GetAuthenticationTokenAsync(ann, "site", "access"), Is.Null);
    }

    [Test]
    public async Task A_recovery_code_and_a_token_for_a_new_password_work_once()
    {
        await CreateAsync("Ann");
        string code = (
            await AsAsync("Ann", (users, user) => users.GenerateNewTwoFactorRecoveryCodesAsync(user, 3))
        )!.First();
        string token = await AsAsync("Ann", (users, user) => users.GeneratePasswordResetTokenAsync(user));

        await ChangeAsync("Ann", Redeem);
        await ChangeAsync("Ann", Reset);

        Fails(await AsAsync("Ann", Redeem), "RecoveryCodeRedemptionFailed");
        Fails(await AsAsync("Ann", Reset), "InvalidToken");
        Assert.That(await AsAsync("Ann", (users, user) => users.CountRecoveryCodesAsync(user)), Is.EqualTo(2));

        Task<IdentityResult> Redeem(UserManager<IdentityUser> users, IdentityUser user) =>
            users.RedeemTwoFactorRecoveryCodeAsync(user, code);

        Task<IdentityResult> Reset(UserManager<IdentityUser> users, IdentityUser user) =>
            users.ResetPasswordAsync(user, token, Password + "2");
    }

    [Test]
    public async Task The_third_wrong_password_locks_a_user_out()
    {
        await CreateAsync("Ann");
        await CreateAsync("Bob");
        for (int failures = 0; failures < 3; failures++)
        {
            Assert.That(await AsAsync("Ann", (users, user) => users.IsLockedOutAsync(user)), Is.False);
            await ChangeAsync("Ann", (users, user) => users.AccessFailedAsync(user));
        }

        Assert.That(await AsAsync("Ann", (users, user) => users.IsLockedOutAsync(user)), Is.True);
        IdentityUser locked = await Users.Users.SingleAsync(user => user.LockoutEnd > DateTimeOffset.UtcNow);
        Assert.That(locked.UserName, Is.EqualTo("Ann"));
        await ChangeAsync("Ann", (users, user) => users.SetLockoutEndDateAsync(user, DateTimeOffset.MaxValue));
        Assert.That((await Users.FindByNameAsync("Ann"))!.LockoutEnd, Is.EqualTo(DateTimeOffset.MaxValue));
        await ChangeAsync("Ann", (users, user) => users.SetLockoutEndDateAsync(user, null));
        Assert.That(await AsAsync("Ann", (users, user) => users.IsLockedOutAsync(user)), Is.False);
    }

    [Test]
    public async Task A_stale_stamp_fails_a_change_with_all_its_rows_and_a_delete()
    {
        await CreateAsync("Ann");
        (UserManager<IdentityUser> changer, UserManager<IdentityUser> deleter) = (Users, Users);
        IdentityUser toChange = (await changer.FindByNameAsync("Ann"))!;
        IdentityUser toDelete = (await deleter.FindByNameAsync("Ann"))!;
        await ChangeAsync("Ann", (users, user) => users.SetPhoneNumberAsync(user, "123"));

        Fails(await changer.AddClaimAsync(toChange, new("team", "red")), "ConcurrencyFailure");
        Fails(await deleter.DeleteAsync(toDelete), "ConcurrencyFailure");

        Assert.That((await Db.Users.SingleAsync()).PhoneNumber, Is.EqualTo("123"));
        Assert.That(await Db.UserClaims.AnyAsync(), Is.False);
    }

    [Test]
    public async Task Of_many_who_rename_one_role_at_once_one_succeeds()
    {
        Succeeds(await Roles.CreateAsync(new("admin")));
        List<Func<Task<IdentityResult>>> renames = [];
        for (int number = 0; number < 8; number++)
        {
            RoleManager<IdentityRole> roles = Roles;
            IdentityRole role = (await roles.FindByNameAsync("admin"))!;
            role.Name = $"admin{number}";
            renames.Add(() => roles.UpdateAsync(role));
        }

        IdentityResult[] results = await Task.WhenAll(renames.Select(Task.Run));

        int winner = results.Index().Single(one => one.Item.Succeeded).Index;
        Assert.That((await Db.Roles.SingleAsync()).Name, Is.EqualTo($"admin{winner}"));
        Assert.That(
            results.SelectMany(one => one.Errors).Select(one => one.Code),
            Is.All.EqualTo("ConcurrencyFailure")
        );
    }

    [Test]
    public async Task A_deleted_user_takes_its_rows_along_and_leaves_those_of_others()
    {
        await CreateWithEverythingAsync("Ann");
        IdentityUser bob = await CreateWithEverythingAsync("Bob");

        await ChangeAsync("Ann", (users, user) => users.DeleteAsync(user));

        Accounts db = Db;
        List<string> owners = await db
            .UserClaims.Select(row => row.UserId)
            .Concat(db.UserLogins.Select(row => row.UserId))
            .Concat(db.UserTokens.Select(row => row.UserId))
            .Concat(db.UserRoles.Select(row => row.UserId))
            .Concat(db.UserPasskeys.Select(row => row.UserId))
            .ToListAsync();
        Assert.That(owners, Is.EqualTo(Enumerable.Repeat(bob.Id, 5)));
    }

    [Test]
    public async Task A_deleted_role_takes_its_claims_and_memberships_along()
    {
        await CreateWithEverythingAsync("Ann");
        RoleManager<IdentityRole> roles = Roles;

        Succeeds(await roles.DeleteAsync((await roles.FindByNameAsync("staff"))!));

        Assert.That((Db.RoleClaims.Count(), Db.UserRoles.Count(), Db.Users.Count()), Is.EqualTo((0, 0, 1)));
    }

    [Test]
    public async Task A_passkey_is_stored_found_updated_and_removed()
    {
        IdentityUser ann = await CreateAsync("Ann");

        // WebAuthn allows an id of 1,023 bytes.
        UserPasskeyInfo key = Passkey([.. Enumerable.Range(0, 1023).Select(i => (byte)i)]);
        await ChangeAsync("Ann", (users, user) => users.AddOrUpdatePasskeyAsync(user, key));
        await ChangeAsync("Ann", (users, user) => users.AddOrUpdatePasskeyAsync(user, Passkey([0, 1])));
        Assert.That(await Users.GetPasskeyAsync(ann, key.CredentialId), Is.EqualTo(key).UsingPropertiesComparer());
        Assert.That((await Users.FindByPasskeyIdAsync([.. key.CredentialId]))?.Id, Is.EqualTo(ann.Id));
        Assert.That(await Users.FindByPasskeyIdAsync([0]), Is.Null);

        key.SignCount = uint.MaxValue;
        key.Name = "Ann's \"laptop\" ü";
        await ChangeAsync("Ann", (users, user) => users.AddOrUpdatePasskeyAsync(user, key));
        Assert.That(await Users.GetPasskeyAsync(ann, key.CredentialId), Is.EqualTo(key).UsingPropertiesComparer());
        Assert.That(await Db.UserPasskeys.CountAsync(row => row.Data.SignCount > 1), Is.EqualTo(1));

        await ChangeAsync("Ann", (users, user) => users.RemovePasskeyAsync(user, key.CredentialId));
        Assert.That((await Users.GetPasskeysAsync(ann)).Single().CredentialId, Has.Length.EqualTo(2));
    }

    private static UserPasskeyInfo Passkey(byte[] id) =>
        new(
            id,
            publicKey: [4, 0, 255],
            createdAt: new(2027, 1, 2, 3, 4, 5, TimeSpan.Zero),
            signCount: 1,
            transports: ["usb", "nfc"],
            isUserVerified: true,
            isBackupEligible: true,
            isBackedUp: false,
            attestationObject: [5, 6],
            clientDataJson: [.. "{}"u8]
        )
        {
            Name = "phone",
        };

    private static void Succeeds(IdentityResult result) => Assert.That(result.Succeeded, Is.True, result.ToString());

    private static void Fails(IdentityResult result, string code) =>
        Assert.That(string.Join(' ', result.Errors.Select(error => error.Code)), Is.EqualTo(code));

    private async Task<IdentityUser> CreateAsync(string name)
    {
        IdentityUser user = new(name) { Email = $"{name}@example.com" };
        Succeeds(await Users.CreateAsync(user, Password));
        return user;
    }

    /// <summary>Creates a user with one row in each table that refers to users.</summary>
    private async Task<IdentityUser> CreateWithEverythingAsync(string name)
    {
        RoleManager<IdentityRole> roles = Roles;
        if (!await roles.RoleExistsAsync("staff"))
        {
            IdentityRole staff = new("staff");
            Succeeds(await roles.CreateAsync(staff));
            Succeeds(await roles.AddClaimAsync(staff, new("may", "read")));
        }

        IdentityUser created = await CreateAsync(name);
        await ChangeAsync(name, (users, user) => users.AddToRoleAsync(user, "staff"));
        await ChangeAsync(name, (users, user) => users.AddClaimAsync(user, new("team", "red")));
        await ChangeAsync(name, (users, user) => users.AddLoginAsync(user, new("site", name, null)));
        await ChangeAsync(name, (users, user) => users.ResetAuthenticatorKeyAsync(user));
        await ChangeAsync(name, (users, user) => users.AddOrUpdatePasskeyAsync(user, Passkey([(byte)name[0]])));
        return created;
    }

    /// <summary>Loads a user and calls the manager, as one request does.</summary>
    private async Task<T> AsAsync<T>(string name, Func<UserManager<IdentityUser>, IdentityUser, Task<T>> call)
    {
        UserManager<IdentityUser> users = Users;
        return await call(users, (await users.FindByNameAsync(name))!);
    }

    private async Task ChangeAsync(
        string name,
        Func<UserManager<IdentityUser>, IdentityUser, Task<IdentityResult>> change
    ) => Succeeds(await AsAsync(name, change));

    internal sealed class Accounts(DbContextOptions<Accounts> options) : IdentityDbContext(options);
}
